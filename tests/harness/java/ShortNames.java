import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

/** Prints the user that Kafka derives from each Kerberos principal. Arguments: DEFAULT_REALM PRINCIPAL... RULES. */
public class ShortNames {
    @SuppressWarnings("unchecked")
    public static void main(String[] arguments) {
        int last = arguments.length - 1;
        KerberosShortNamer namer;
        try {
            Object rules = ConfigDef.parseType("rules", arguments[last], ConfigDef.Type.LIST);
            namer = KerberosShortNamer.fromUnparsedRules(arguments[0], (List<String>) rules);
        } catch (IllegalArgumentException error) {
            System.out.println("invalid");
            return;
        }
        for (String principal : Arrays.copyOfRange(arguments, 1, last)) {
            try {
                System.out.println("User:" + namer.shortName(KerberosName.parse(principal)));
            } catch (IOException | IllegalArgumentException error) {
                System.out.println("rejected");
            }
        }
    }
}
