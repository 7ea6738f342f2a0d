// A db-scheduler application with one task. test/sources/suite/sources.py describes the commands.
import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.SchedulerClient;
import com.github.kagkarlsson.scheduler.SchedulerName;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import java.io.FileWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.postgresql.ds.PGSimpleDataSource;

public class Worker {
  // The library leaves the creation of its table to the application.
  static final String TABLE = """
      CREATE TABLE scheduled_tasks (
        task_name text, task_instance text, task_data bytea, execution_time timestamptz NOT NULL,
        picked boolean NOT NULL, picked_by text, last_success timestamptz, last_failure timestamptz,
        consecutive_failures integer, last_heartbeat timestamptz, version bigint NOT NULL,
        priority smallint, PRIMARY KEY (task_name, task_instance))""";

  static void hold(String name) {
    try {
      try (var starts = new FileWriter(name, true)) {
        starts.write(System.getenv("WORKER") + "\n");
      }
      while (!Files.exists(Path.of(name + ".finish"))) Thread.sleep(100);
      if (Files.exists(Path.of(name + ".fail"))) throw new IOException("the job failed");
    } catch (IOException | InterruptedException error) {
      throw new IllegalStateException(error);
    }
  }

  public static void main(String[] words) throws Exception {
    var database = new PGSimpleDataSource();
    database.setUrl(System.getenv("DATABASE_URL"));
    var task = Tasks.oneTime("hold").execute((instance, context) -> hold(instance.getId()));
    if (words[0].equals("install")) database.getConnection().createStatement().execute(TABLE);
    if (words[0].equals("work")) {
      var scheduler = Scheduler.create(database, task);
      if ("1".equals(System.getenv("NAMED")) && System.getenv("QL3_WORKER") != null) {
        scheduler.schedulerName(new SchedulerName.Fixed(System.getenv("QL3_WORKER")));
      }
      scheduler.threads(Integer.parseInt(System.getenv("SLOTS"))).pollingInterval(Duration.ofSeconds(1)).build().start();
      return;
    }
    var client = SchedulerClient.Builder.create(database, task).build();
    for (int at = 1; at < words.length; at++) {
      client.scheduleIfNotExists(task.instance(words[at]), Instant.now());
    }
  }
}
