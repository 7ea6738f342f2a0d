import java.io.IOException;
import java.nio.file.*;
import java.sql.*;
import java.util.*;

/**
 * A supervisor with JDBC: checks the jobs of kind "job" until none can be claimed.
 *
 * <pre>java -cp postgresql.jar:. Supervisor jdbc:postgresql://... NAME</pre>
 *
 * Run one on every host that has workers.
 */
public final class Supervisor {
  /** Moved, or refused for the moment: nothing was done, the same call may be repeated. */
  private static final String AGAIN = "(25006|25P04|40|53|55P03|57).*";
  /** Jobs that have failed before go last, because they may be slow again. */
  private static final String CLAIM = "SELECT id, version, source->>'pid', nullif(source->>'host', ''), source->'host'"
      + " FROM ql3.ql3_claim(?, 16, '30 s', ?, '{job}') ORDER BY failure_count, lost_at";
  /** The last argument leaves the job's next check to the supervisor of its host. */
  private static final String SETTLE = "SELECT result FROM ql3.ql3_settle_page(?, ?, '{job}', ARRAY[?::text], ARRAY[?::bigint],"
      + " ARRAY[?::text], ARRAY[?::interval], ARRAY[?::text], ARRAY[?::text])";

  private final String url;
  private Connection connection;

  private Supervisor(String url) {
    this.url = url;
  }

  /** One statement in autocommit, as JDBC begins: no transaction is open while a probe looks. */
  private List<Object[]> once(String sql, Object... values) throws SQLException {
    if (connection == null) connection = DriverManager.getConnection(url);
    connection.setNetworkTimeout(Runnable::run, 15_000);
    try (var statement = connection.prepareStatement(sql)) {
      for (int i = 0; i < values.length; i++) statement.setObject(i + 1, values[i]);
      var rows = new ArrayList<Object[]>();
      try (var result = statement.executeQuery()) {
        while (result.next()) {
          var row = new Object[result.getMetaData().getColumnCount()];
          for (int i = 0; i < row.length; i++) row[i] = result.getObject(i + 1);
          rows.add(row);
        }
      }
      return rows;
    }
  }

  /** Repeats a call whose answer was lost, as it was: ql3 knows it by its token, and answers the same. */
  private List<Object[]> ask(String sql, Object... values) throws SQLException, InterruptedException {
    for (long end = System.nanoTime() + 30_000_000_000L, pause = 100;; pause = Math.min(2 * pause, 5000)) {
      try {
        return once(sql, values);
      } catch (SQLException e) {
        boolean lost = e.getSQLState() == null || e.getSQLState().startsWith("08");
        if (!(lost || e.getSQLState().matches(AGAIN)) || System.nanoTime() > end) throw e;
        if (connection != null) connection.close();
        connection = null;
      }
      Thread.sleep(pause);
    }
  }

  /** Replace this probe with your own. It is right only for workers in this PID namespace (docs/5-extend/probes.md). */
  private static String probe(String pid) throws IOException {
    if (pid == null || !pid.matches("[1-9][0-9]{0,9}") || Long.parseLong(pid) > Integer.MAX_VALUE)
      throw new IOException("the job names no PID");
    if (ProcessHandle.of(Long.parseLong(pid)).isPresent()) return "running";
    // ProcessHandle reads /proc, which may hide the processes of other users. A signal finds those too.
    var kill = new ProcessBuilder("sh", "-c", "LC_ALL=C kill -0 " + pid).redirectErrorStream(true).start();
    return new String(kill.getInputStream().readAllBytes()).contains("No such process") ? "not_running" : "running";
  }

  public static void main(String[] args) throws Exception {
    var db = new Supervisor(args[0]);
    String here = Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0), owner = here + ":" + args[1];
    while (true) {
      var token = UUID.randomUUID(); // created before the call, so that the call can be repeated
      var batch = db.ask(CLAIM, owner, token);
      if (batch.isEmpty()) break;
      for (var job : batch) {
        boolean isLocal = job[3] == null || job[3].equals(here);
        String verdict = "unknown", note = isLocal ? null : "the worker is on another host";
        try {
          if (job[4] == null) note = "the source has no column host, or the row is too large";
          else if (isLocal) verdict = probe((String) job[2]);
        } catch (IOException | RuntimeException e) {
          note = e.toString();
        }
        // The server applies the verdict and ends the claim. No result needs further action.
        var result = db.ask(SETTLE, owner, token, job[0], job[1], verdict, isLocal ? "10 s" : "0 s", note, job[3]);
        System.out.println(job[0] + ": " + result.get(0)[0]);
      }
    }
    // An empty claim can also mean that the source is unreadable.
    var causes = db.ask("SELECT detail FROM ql3.ql3_observe(1, '{job}') WHERE state = 'blind'");
    if (!causes.isEmpty()) throw new SQLException("cannot read the source: " + causes.get(0)[0]);
  }
}
