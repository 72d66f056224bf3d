package kraftbridge;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.NoSuchAlgorithmException;
import java.security.URIParameter;
import java.util.Properties;
import java.util.function.UnaryOperator;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import javax.security.auth.spi.LoginModule;

/**
 * Inspects files and classes with the Kafka release on the class path, without starting a node.
 *
 * <p>The arguments are two properties files. The first has the requests as {@code INDEX.FIELD}; see {@code Inspection}
 * in {@code mod.rs}. The second receives {@code INDEX.failed} and {@code INDEX.uncertain}, with one problem per line.
 */
public final class Inspector {
    private Inspector() {}

    public static void main(String[] arguments) throws IOException {
        Properties requests = load(arguments[0]);
        Properties responses = new Properties();
        for (int index = 0; requests.containsKey(index + ".kind"); index++) {
            String prefix = index + ".";
            Problems problems = inspect(field -> requests.getProperty(prefix + field));
            responses.setProperty(prefix + "failed", String.join("\n", problems.failed));
            responses.setProperty(prefix + "uncertain", String.join("\n", problems.uncertain));
        }
        try (OutputStream output = Files.newOutputStream(Path.of(arguments[1]))) {
            responses.store(output, null);
        }
        // A static initializer may have started a thread.
        Runtime.getRuntime().halt(0);
    }

    private static Problems inspect(UnaryOperator<String> request) throws IOException {
        Problems problems = new Problems();
        try {
            switch (request.apply("kind")) {
                case "config":
                    Class.forName("kafka.server.KafkaConfig")
                        .getMethod("fromProps", Properties.class, boolean.class)
                        .invoke(null, load(request.apply("file")), false);
                    break;
                case "jaas":
                    inspectLoginModules(Path.of(request.apply("file")), request.apply("sections"), problems);
                    break;
                default:
                    Plugin.inspect(request.apply("name"), request.apply("interface"), request.apply("path"), problems);
            }
        } catch (InvocationTargetException error) {
            problems.failed.add(error.getCause().toString());
        } catch (ReflectiveOperationException | LinkageError | SecurityException error) {
            problems.failed.add(error.toString());
        }
        return problems;
    }

    private static void inspectLoginModules(Path file, String sections, Problems problems)
            throws IOException, ReflectiveOperationException {
        Configuration jaas;
        try {
            jaas = Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()));
        } catch (NoSuchAlgorithmException error) {
            // The parser's message may quote a password.
            problems.uncertain.add("Java cannot read or parse the file on this host");
            return;
        }
        for (String section : sections.split(",")) {
            AppConfigurationEntry[] modules = jaas.getAppConfigurationEntry(section);
            if (modules != null) {
                for (AppConfigurationEntry module : modules) {
                    Plugin.inspect(module.getLoginModuleName(), LoginModule.class.getName(), "", problems);
                }
            }
        }
    }

    private static Properties load(String file) throws IOException {
        Properties properties = new Properties();
        try (InputStream input = Files.newInputStream(Path.of(file))) {
            properties.load(input);
        }
        return properties;
    }
}
