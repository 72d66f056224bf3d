import java.util.List;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.utils.Utils;

/**
 * Prints the broker ids or a setting: {@code Brokers CLIENT_PROPERTIES brokers|config BROKER_ID KEY}.
 * The admin client retries until {@code default.api.timeout.ms} has passed.
 */
public class Brokers {
    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Utils.loadProps(arguments[0]))) {
            System.out.println(arguments[1].equals("brokers") ? ids(admin) : setting(admin, arguments[2], arguments[3]));
        }
    }

    private static String ids(Admin admin) throws Exception {
        var brokers = admin.describeCluster().nodes().get();
        return brokers.stream().map(Node::id).sorted().map(String::valueOf).collect(Collectors.joining(" "));
    }

    private static String setting(Admin admin, String id, String key) throws Exception {
        var broker = new ConfigResource(ConfigResource.Type.BROKER, id);
        var entry = admin.describeConfigs(List.of(broker)).all().get().get(broker).get(key);
        if (entry == null) {
            throw new IllegalArgumentException("broker " + id + " has no setting " + key);
        }
        return entry.value();
    }
}
