package kraftbridge;

import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;

/** Loads a plugin class without initializing it, so that none of its code runs. */
final class Plugin {
    private static final ClassLoader KAFKA = Plugin.class.getClassLoader();

    private Plugin() {}

    /** Inspects the class {@code name}. Its {@code required} interface and its own class {@code path} may be empty. */
    static void inspect(String name, String required, String path, Problems problems)
            throws IOException, ReflectiveOperationException {
        ClassLoader loader = path.isEmpty() ? KAFKA : childFirstLoader(path);
        Class<?> plugin = Class.forName(name, false, loader);
        if (exists(required) && !KAFKA.loadClass(required).isAssignableFrom(plugin)) {
            problems.failed.add(name + " does not implement " + required);
        }
        Linkage linkage = new Linkage(plugin, loader, problems);
        if (linkage.isBuiltIn(name)) {
            return;
        }
        linkage.check();
        int constructor = plugin.getDeclaredConstructor().getModifiers();
        if (Modifier.isAbstract(plugin.getModifiers()) || !Modifier.isPublic(constructor)) {
            problems.failed.add(name + " is abstract, or its constructor is not public");
        }
        // These are the methods that an interface has gained since the plugin was compiled.
        for (Method method : plugin.getMethods()) {
            if (Modifier.isAbstract(method.getModifiers())) {
                String owner = method.getDeclaringClass().getSimpleName();
                problems.failed.add(name + " does not implement " + owner + "." + method.getName());
            }
        }
    }

    /** Returns the loader that Kafka uses for remote storage. Its package depends on the release. */
    private static ClassLoader childFirstLoader(String path) throws ReflectiveOperationException {
        String older = "org.apache.kafka.common.utils.ChildFirstClassLoader";
        String name = exists(older) ? older : "org.apache.kafka.common.utils.internals.ChildFirstClassLoader";
        return (ClassLoader) Class.forName(name).getConstructor(String.class, ClassLoader.class).newInstance(path, KAFKA);
    }

    private static boolean exists(String name) {
        return KAFKA.getResource(ClassFile.resource(name)) != null;
    }
}
