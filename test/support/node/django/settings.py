import dj_database_url

# Without CONN_MAX_AGE, every request logs in to the database.
DATABASES = {"default": dj_database_url.config()}
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "notes"]
ROOT_URLCONF = "notes.urls"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
ALLOWED_HOSTS = ["*"]
SECRET_KEY = "this application signs nothing"
USE_I18N = False
TIME_ZONE = "UTC"
