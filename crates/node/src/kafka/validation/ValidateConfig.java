import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Properties;

/**
 * Validates configuration files with the Kafka release on the class path, as a node does when it starts.
 *
 * <p>Each line of stdin is a file in base64. For each, stdout gets a line with a result; see {@code mod.rs}.
 */
public final class ValidateConfig {
    private ValidateConfig() {}

    public static void main(String[] arguments) throws IOException, ReflectiveOperationException {
        Method parse = Class.forName("kafka.server.KafkaConfig").getMethod("fromProps", Properties.class, boolean.class);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            // A plugin may have printed an incomplete line.
            System.out.println("\nkraft-bridge " + validate(parse, line).replaceAll("\\s+", " "));
        }
        // A plugin may have started a thread.
        Runtime.getRuntime().halt(0);
    }

    private static String validate(Method parse, String line) throws IOException, IllegalAccessException {
        Properties file = new Properties();
        file.load(new ByteArrayInputStream(Base64.getDecoder().decode(line)));
        try {
            parse.invoke(null, file, false);
            return "accepted";
        } catch (InvocationTargetException error) {
            return (dependsOnProcess(error.getCause()) ? "unknown " : "rejected ") + error.getCause();
        }
    }

    /** Returns true if the node's own process could succeed: it has more memory, and the secrets of its service. */
    private static boolean dependsOnProcess(Throwable error) {
        for (StackTraceElement frame : error.getStackTrace()) {
            if (frame.getClassName().endsWith(".ConfigTransformer") || frame.getMethodName().contains("ConfigProviders")) {
                return true;
            }
        }
        return error instanceof VirtualMachineError || error.toString().contains("${");
    }
}
