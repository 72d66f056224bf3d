import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Runs many programs in one JVM, because JVM startup takes longer than most of Kafka's tools.
 *
 * Each line of standard input is a main class and its arguments, separated by tabs. The program's output goes to standard
 * output, followed by a line with U+0001 and the exit status.
 */
public class Batch {
    /** Thrown instead of exiting. Some tools catch it and exit again with another status. */
    private static final class Exited extends RuntimeException {
    }

    /** The first exit status of the running program; null until it exits. */
    private static Integer status;

    public static void main(String[] arguments) throws Exception {
        trapExits();
        // Exit with the test process, which does not wait for its tools after a failure.
        ProcessHandle.current().parent().ifPresent(test -> test.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        PrintStream out = System.out;
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] fields = line.split("\t", -1);
            int exitStatus = run(fields[0], Arrays.copyOfRange(fields, 1, fields.length));
            out.println();
            out.println("\u0001" + exitStatus);
            out.flush();
        }
        // Threads that a tool left running must not keep the JVM alive.
        System.exit(0);
    }

    /** Uses reflection, because Kafka 4.4 moved the class {@code Exit}. */
    private static void trapExits() throws ReflectiveOperationException {
        Class<?> exit;
        try {
            exit = Class.forName("org.apache.kafka.common.utils.Exit");
        } catch (ClassNotFoundException moved) {
            exit = Class.forName("org.apache.kafka.common.utils.internals.Exit");
        }
        Class<?> procedure = Class.forName(exit.getName() + "$Procedure");
        Object trap = Proxy.newProxyInstance(exit.getClassLoader(), new Class<?>[] {procedure}, (proxy, method, arguments) -> {
            status = status == null ? (Integer) arguments[0] : status;
            throw new Exited();
        });
        exit.getMethod("setExitProcedure", procedure).invoke(null, trap);
        exit.getMethod("setHaltProcedure", procedure).invoke(null, trap);
    }

    private static int run(String mainClass, String[] arguments) throws Exception {
        status = null;
        try {
            Class.forName(mainClass).getMethod("main", String[].class).invoke(null, (Object) arguments);
        } catch (InvocationTargetException e) {
            if (status == null) {
                e.getCause().printStackTrace();
                return 1;
            }
        }
        return status == null ? 0 : status;
    }
}
