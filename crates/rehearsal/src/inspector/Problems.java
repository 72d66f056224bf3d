package kraftbridge;

import java.util.Set;
import java.util.TreeSet;

/** The result of one request. */
final class Problems {
    /** Problems that stop a node or fail its requests. */
    final Set<String> failed = new TreeSet<>();
    /** Problems in code that may never run. */
    final Set<String> uncertain = new TreeSet<>();
}
