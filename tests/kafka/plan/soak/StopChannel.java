import java.nio.file.Files;
import java.nio.file.Path;

/** An agent that shuts down a broker's AlterPartition thread in an orderly way, once a file with its id exists. */
public class StopChannel {
    public static void premain(String prefix) {
        Thread agent = new Thread(() -> {
            try {
                while (true) {
                    Thread.sleep(500);
                    for (Thread thread : Thread.getAllStackTraces().keySet()) {
                        String name = thread.getName();
                        if (name.endsWith("alter-partition-channel-manager")
                                && Files.deleteIfExists(Path.of(prefix + name.split("-")[2]))) {
                            thread.getClass().getMethod("shutdown").invoke(thread);
                        }
                    }
                }
            } catch (Exception error) {
                error.printStackTrace();
            }
        });
        agent.setDaemon(true);
        agent.start();
    }
}
