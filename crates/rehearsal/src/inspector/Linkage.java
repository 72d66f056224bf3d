package kraftbridge;

import java.io.IOException;
import java.net.URL;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Finds the classes, methods and fields that a plugin uses and the installation lacks. The JVM reports them only when
 * the code runs.
 *
 * <pre>
 * used by                                         part of Kafka   anything else
 * the plugin, its superclasses and nested classes failed          failed
 * another class of its jar                        failed          uncertain in the plugin's package, else ignored
 * a library                                       uncertain       ignored: libraries have optional dependencies
 * </pre>
 *
 * A class that handles linkage errors may support several releases, so all that is reached only through it is uncertain.
 */
final class Linkage {
    private static final Set<String> LINKAGE_ERRORS = Set.of(
        "java.lang.LinkageError", "java.lang.NoClassDefFoundError",
        "java.lang.NoSuchFieldError", "java.lang.NoSuchMethodError");

    private final Class<?> plugin;
    private final ClassLoader loader;
    private final Problems problems;
    /** The files read so far; null for a missing class. */
    private final Map<String, ClassFile> files = new HashMap<>();
    private final Set<String> visited = new HashSet<>();
    /** Matches the URL of each jar of this Kafka release. */
    private final String kafkaJars;

    Linkage(Class<?> plugin, ClassLoader loader, Problems problems) throws IOException {
        this.plugin = plugin;
        this.loader = loader;
        this.problems = problems;
        String version = read("kafka.Kafka").origin.replaceAll(".*/kafka_[0-9.]+|\\.jar!/", "");
        kafkaJars = ".*/kafka[^/]*" + Pattern.quote(version) + "[^/]*/";
    }

    /** Returns true if an existing class is part of Java, Scala or the Kafka release. */
    boolean isBuiltIn(String name) throws IOException {
        String origin = read(name).origin;
        return origin.startsWith("jrt:") || name.startsWith("scala.") || isKafkaName(name) && origin.matches(kafkaJars);
    }

    /** Checks every class that the plugin refers to, directly or not. */
    void check() throws IOException {
        Deque<String> unguarded = new ArrayDeque<>(Set.of(plugin.getName()));
        Deque<String> guarded = new ArrayDeque<>();
        while (!unguarded.isEmpty() || !guarded.isEmpty()) {
            boolean isGuarded = unguarded.isEmpty();
            String name = (isGuarded ? guarded : unguarded).remove();
            if (visited.add(name) && read(name) != null && !isBuiltIn(name)) {
                isGuarded |= !Collections.disjoint(read(name).classes, LINKAGE_ERRORS);
                checkClass(name, isGuarded);
                (isGuarded ? guarded : unguarded).addAll(read(name).classes);
            }
        }
    }

    private void checkClass(String user, boolean isGuarded) throws IOException {
        ClassFile file = read(user);
        for (String name : file.classes) {
            if (read(name) == null) {
                // A file also names classes that only its annotations need.
                report(user, name, "class " + name, isGuarded || !file.parents.contains(name));
            }
        }
        for (String reference : file.references) {
            String[] parts = reference.split(" ", 2);
            String owner = parts[0], member = parts[1];
            // The methods of a handle accept any descriptor.
            if (!owner.startsWith("java.lang.invoke.") && !hasMember(owner, member)) {
                String missing = read(owner) == null ? "class " + owner : "member " + owner + "." + member;
                report(user, owner, missing, isGuarded);
            }
        }
    }

    private void report(String user, String owner, String missing, boolean mayBeUnused) throws IOException {
        String problem = user + " uses the missing " + missing;
        boolean isInJar = read(user).origin.equals(read(plugin.getName()).origin);
        if (isPartOfPlugin(user) || isInJar && isKafkaName(owner)) {
            (mayBeUnused ? problems.uncertain : problems.failed).add(problem);
        } else if (isKafkaName(owner) || isInJar && user.startsWith(plugin.getPackageName())) {
            problems.uncertain.add(problem);
        }
    }

    private boolean isPartOfPlugin(String name) {
        for (Class<?> type = plugin; type != null; type = type.getSuperclass()) {
            if (name.equals(type.getName()) || name.startsWith(type.getName() + "$")) {
                return true;
            }
        }
        return false;
    }

    private boolean hasMember(String owner, String member) throws IOException {
        ClassFile file = read(owner);
        if (file == null) {
            return false;
        }
        boolean isFound = file.members.contains(member);
        for (String parent : file.parents) {
            isFound = isFound || !member.startsWith("<init>") && hasMember(parent, member);
        }
        return isFound;
    }

    private static boolean isKafkaName(String name) {
        // Plugins that are written in Scala expect the last one from Kafka, which has dropped it in 4.0.
        return name.startsWith("kafka.") || name.startsWith("org.apache.kafka.") || name.startsWith("scala.")
            || name.startsWith("com.fasterxml.jackson.module.scala.");
    }

    private ClassFile read(String name) throws IOException {
        if (!files.containsKey(name)) {
            URL url = loader.getResource(ClassFile.resource(name));
            files.put(name, url == null ? null : new ClassFile(name, url));
        }
        return files.get(name);
    }
}
