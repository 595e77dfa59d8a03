terraform {
  # terraform_data is built in: no provider is needed.
  required_version = ">= 1.4"
}

variable "rotation" {
  description = "Change this value to mint a new password. No other change does."
  type        = number
  default     = 1
}

resource "terraform_data" "orders_login" {
  # This is the only value that is stored in the state.
  triggers_replace = var.rotation

  provisioner "local-exec" {
    command = "sh ${path.module}/mint-into-secret.sh"
    environment = {
      NAMESPACE  = "default"
      CREDENTIAL = "orders.web"
      SECRET     = "orders-login"
    }
  }
}
