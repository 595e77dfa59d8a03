import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.errors.SaslAuthenticationException;

/** Kafka's own client, for kafka.ts. It answers each line of its input with one line, because starting Java is slow. */
public class KafkaClient {
  /** The arguments are two addresses: the listener for the operator, and the one for clients. */
  public static void main(String[] addresses) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    try (var operator = Admin.create(Map.of("bootstrap.servers", addresses[0]))) {
      for (String line; (line = input.readLine()) != null; ) {
        var words = line.split("\t", -1);
        try {
          System.out.println(switch (words[0]) {
            case "ping" -> hasBroker(operator);
            case "set" -> setPassword(operator, words[1], words[2]);
            case "login" -> logsIn(addresses[1], words[1]);
            default -> throw new IllegalArgumentException(words[0]);
          });
        } catch (ExecutionException error) {
          System.out.println(error.getCause().toString().replace('\n', ' '));
        }
      }
    }
  }

  static boolean hasBroker(Admin client) throws Exception {
    return !client.describeCluster().nodes().get().isEmpty();
  }

  static boolean setPassword(Admin operator, String username, String password) throws Exception {
    var scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
    operator.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(username, scram, password))).all().get();
    return true;
  }

  static boolean logsIn(String address, String jaasConfig) throws Exception {
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", address,
        "security.protocol", "SASL_PLAINTEXT",
        "sasl.mechanism", "SCRAM-SHA-512",
        "sasl.jaas.config", jaasConfig);
    try (var client = Admin.create(settings)) {
      return hasBroker(client);
    } catch (ExecutionException error) {
      if (error.getCause() instanceof SaslAuthenticationException) return false;
      throw error;
    }
  }
}
