import com.zaxxer.hikari.HikariDataSource;
import java.sql.SQLException;
import java.util.concurrent.Callable;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.*;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.*;
import org.springframework.transaction.support.TransactionTemplate;

/** Charges inside a transaction that holds the application's only connection, rolls back, and tries again. The test appends Payments. */
@Configuration
@EnableTransactionManagement
public class Shop {
  @Bean
  DataSourceTransactionManager transactionManager() {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(System.getProperty("shop.url"));
    pool.setMaximumPoolSize(1);
    return new DataSourceTransactionManager(pool);
  }

  public static void main(String[] args) {
    var context = new AnnotationConfigApplicationContext(Shop.class, Payments.class);
    var manager = context.getBean(DataSourceTransactionManager.class);
    for (String ending : new String[] {"rollback", "commit"}) {
      new TransactionTemplate(manager).executeWithoutResult(transaction -> {
        new JdbcTemplate(manager.getDataSource()).update("INSERT INTO orders VALUES (?)", ending);
        try {
          context.getBean(Payments.class).charge("order-17", () -> {
            System.out.println("charged before the " + ending);
            return new Dispatch.Outcome(Dispatch.Status.SUCCEEDED, "ch_1");
          });
        } catch (SQLException e) {
          throw new IllegalStateException(e);
        }
        if (ending.equals("rollback")) transaction.setRollbackOnly();
      });
    }
  }
}
