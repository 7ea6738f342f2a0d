// For standalone/scheduler_cost: for each line of input, real db-scheduler schedules and executes a round of empty tasks.
import com.github.kagkarlsson.scheduler.Scheduler;
import com.github.kagkarlsson.scheduler.event.AbstractSchedulerListener;
import com.github.kagkarlsson.scheduler.task.ExecutionComplete;
import com.github.kagkarlsson.scheduler.task.TaskInstance;
import com.github.kagkarlsson.scheduler.task.helper.Tasks;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import org.postgresql.ds.PGPoolingDataSource;

public class SchedulerRounds {
  @SuppressWarnings("deprecation") // The driver's own pool needs no further library.
  public static void main(String[] words) throws Exception {
    int tasks = Integer.parseInt(words[0]);
    boolean inBatches = words[1].equals("batches");
    var database = new PGPoolingDataSource();
    database.setUrl(System.getenv("DATABASE_URL"));
    database.setMaxConnections(12);
    var task = Tasks.oneTime("empty").execute((instance, context) -> {});
    var completed = new Semaphore(0);
    var builder = Scheduler.create(database, task).threads(10).pollingInterval(Duration.ofHours(1));
    builder.addSchedulerListener(new AbstractSchedulerListener() {
      @Override
      public void onExecutionComplete(ExecutionComplete execution) {
        completed.release();
      }
    });
    if (inBatches) builder.pollUsingLockAndFetch(0.5, 10);
    var scheduler = builder.build();
    scheduler.start();
    for (var input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
      var instances = new ArrayList<TaskInstance<?>>();
      for (int at = 0; at < tasks; at++) instances.add(task.instance(UUID.randomUUID().toString()));
      if (inBatches) {
        scheduler.scheduleBatch(instances, Instant.now());
      } else {
        for (var instance : instances) scheduler.scheduleIfNotExists(instance, Instant.now());
      }
      scheduler.triggerCheckForDueExecutions();
      completed.acquire(tasks);
      System.out.println("done");
    }
    System.exit(0);
  }
}
