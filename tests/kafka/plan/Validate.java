import java.lang.reflect.InvocationTargetException;
import java.nio.file.*;
import java.util.Properties;

/** Passes each file in a directory to the `KafkaConfig` of any release, and prints `FILE TAB ok` or `FILE TAB error`. */
class Validate {
    public static void main(String[] arguments) throws Exception {
        var parse = Class.forName("kafka.server.KafkaConfig").getMethod("fromProps", Properties.class, boolean.class);
        for (Path file : Files.newDirectoryStream(Path.of(arguments[0]))) {
            var properties = new Properties();
            try (var content = Files.newInputStream(file)) {
                properties.load(content);
                parse.invoke(null, properties, false);
                System.out.println(file.getFileName() + "\tok");
            } catch (InvocationTargetException rejection) {
                System.out.println(file.getFileName() + "\t" + rejection.getCause());
            }
        }
    }
}
