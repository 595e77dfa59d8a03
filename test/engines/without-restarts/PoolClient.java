import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.StringReader;
import java.sql.SQLException;
import java.util.Properties;
import java.util.Scanner;

/** For each line of input, prints the session's user or the error. The argument holds the properties of HikariCP. */
public class PoolClient {
  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    properties.load(new StringReader(args[0]));
    try (var pool = new HikariDataSource(new HikariConfig(properties)); var input = new Scanner(System.in)) {
      while (input.hasNextLine()) {
        input.nextLine();
        try (var connection = pool.getConnection();
            var rows = connection.createStatement().executeQuery("select session_user")) {
          rows.next();
          System.out.println(rows.getString(1));
        } catch (SQLException error) {
          System.out.println("error: " + error.getMessage().replace('\n', ' '));
        }
      }
    }
  }
}
