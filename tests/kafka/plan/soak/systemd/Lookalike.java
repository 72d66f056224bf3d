import java.io.RandomAccessFile;
import java.net.ServerSocket;

/** Holds a lock on the file in its first argument, listens on port 9392, and ignores its other arguments. */
public class Lookalike {
    public static void main(String[] arguments) throws Exception {
        try (RandomAccessFile file = new RandomAccessFile(arguments[0], "rw"); AutoCloseable lock = file.getChannel().lock();
                ServerSocket socket = new ServerSocket(9392)) {
            Thread.sleep(Long.MAX_VALUE);
        }
    }
}
