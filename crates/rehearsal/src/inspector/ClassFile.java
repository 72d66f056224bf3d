package kraftbridge;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The declarations and references of a class. Source: The Java Virtual Machine Specification, chapter 4. */
final class ClassFile {
    private static final int UTF8 = 1, INTEGER = 3, FLOAT = 4, LONG = 5, DOUBLE = 6, CLASS = 7, FIELD = 9, METHOD = 10,
        INTERFACE_METHOD = 11, NAME_AND_TYPE = 12, METHOD_HANDLE = 15, DYNAMIC = 17, INVOKE_DYNAMIC = 18;

    /** The URL of the jar or directory. */
    final String origin;
    /** The superclass and the interfaces. */
    final List<String> parents = new ArrayList<>();
    /** The fields and methods, as {@code NAME:DESCRIPTOR}. */
    final Set<String> members = new HashSet<>();
    /** The classes that the file names, without arrays. */
    final List<String> classes = new ArrayList<>();
    /** The fields and methods that the code uses, as {@code CLASS NAME:DESCRIPTOR}. */
    final List<String> references = new ArrayList<>();

    // The constant pool: each entry has a tag, and a text or up to two indexes.
    private final int[] tags, first, second;
    private final String[] texts;

    ClassFile(String name, URL url) throws IOException {
        origin = url.toString().replace(resource(name), "");
        DataInputStream input;
        try (InputStream stream = url.openStream()) {
            input = new DataInputStream(new ByteArrayInputStream(stream.readAllBytes()));
        }
        input.skipBytes(8); // magic number and version
        int count = input.readUnsignedShort();
        tags = new int[count];
        first = new int[count];
        second = new int[count];
        texts = new String[count];
        readConstants(input);
        collectReferences();
        readParents(input);
        readMembers(input); // fields
        readMembers(input); // methods
    }

    /** Returns the path of a class in a jar. */
    static String resource(String name) {
        return name.replace('.', '/') + ".class";
    }

    private void readConstants(DataInputStream input) throws IOException {
        for (int index = 1; index < tags.length; index++) {
            tags[index] = input.readUnsignedByte();
            switch (tags[index]) {
                case UTF8:
                    texts[index] = input.readUTF();
                    break;
                case LONG: case DOUBLE:
                    input.skipBytes(8);
                    index++;
                    break;
                case INTEGER: case FLOAT: case DYNAMIC: case INVOKE_DYNAMIC:
                    input.skipBytes(4);
                    break;
                case METHOD_HANDLE:
                    input.skipBytes(3);
                    break;
                case FIELD: case METHOD: case INTERFACE_METHOD: case NAME_AND_TYPE:
                    first[index] = input.readUnsignedShort();
                    second[index] = input.readUnsignedShort();
                    break;
                default:
                    first[index] = input.readUnsignedShort();
            }
        }
    }

    private void collectReferences() {
        for (int index = 1; index < tags.length; index++) {
            if (tags[index] == CLASS) {
                classes.add(className(index));
            } else if (tags[index] >= FIELD && tags[index] <= INTERFACE_METHOD) {
                int member = second[index];
                references.add(className(first[index]) + " " + texts[first[member]] + ":" + texts[second[member]]);
            }
        }
        classes.removeIf(name -> name.startsWith("["));
        references.removeIf(name -> name.startsWith("["));
    }

    private void readParents(DataInputStream input) throws IOException {
        input.skipBytes(4); // access flags and this class
        int superclass = input.readUnsignedShort();
        if (superclass != 0) {
            parents.add(className(superclass));
        }
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            parents.add(className(input.readUnsignedShort()));
        }
    }

    private void readMembers(DataInputStream input) throws IOException {
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            input.skipBytes(2); // access flags
            members.add(texts[input.readUnsignedShort()] + ":" + texts[input.readUnsignedShort()]);
            for (int attributes = input.readUnsignedShort(); attributes > 0; attributes--) {
                input.skipBytes(2); // name
                input.skipBytes(input.readInt());
            }
        }
    }

    private String className(int index) {
        return texts[first[index]].replace('/', '.');
    }
}
