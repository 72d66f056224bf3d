import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;

/** Makes each admin client call that a controller handles, and prints `call exception`. The argument is the bootstrap server. */
public class AdminCalls {
    public static void main(String[] arguments) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", arguments[0]))) {
            topics(admin);
            configs(admin);
            security(admin);
            cluster(admin);
        }
    }

    private static void topics(Admin admin) throws Exception {
        var partition = new TopicPartition("orders", 0);
        print("createTopics", admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1))).all());
        print("createTopics(large)", admin.createTopics(List.of(new NewTopic("orders", 20_000, (short) 1))).all());
        print("deleteTopics", admin.deleteTopics(List.of("orders")).all());
        print("createPartitions", admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(2))).all());
        var target = Optional.of(new NewPartitionReassignment(List.of(1)));
        print("alterPartitionReassignments", admin.alterPartitionReassignments(Map.of(partition, target)).all());
        print("alterPartitionReassignments(cancel)", admin.alterPartitionReassignments(Map.of(partition, Optional.empty())).all());
        print("listPartitionReassignments", admin.listPartitionReassignments(Set.of(partition)).reassignments());
        print("listPartitionReassignments(all)", admin.listPartitionReassignments().reassignments());
        print("electLeaders", admin.electLeaders(ElectionType.PREFERRED, Set.of(partition)).all());
        print("electLeaders(all)", admin.electLeaders(ElectionType.UNCLEAN, null).all());
    }

    @SuppressWarnings("deprecation")
    private static void configs(Admin admin) throws Exception {
        // Kafka 4 has removed alterConfigs from the client, and has added group configs.
        boolean isKafka3 = Arrays.stream(Admin.class.getMethods()).anyMatch(method -> method.getName().equals("alterConfigs"));
        var resources = new TreeMap<>(Map.of("TOPIC", "orders", "BROKER", "", "BROKER_LOGGER", "1", "CLIENT_METRICS", "all"));
        if (!isKafka3) resources.put("GROUP", "billing");
        var entry = new ConfigEntry("key", "value");
        for (var named : resources.entrySet()) {
            var resource = new ConfigResource(ConfigResource.Type.valueOf(named.getKey()), named.getValue());
            var of = "(" + named.getKey() + ")";
            var operation = new AlterConfigOp(entry, AlterConfigOp.OpType.SET);
            print("describeConfigs" + of, admin.describeConfigs(List.of(resource)).all());
            print("incrementalAlterConfigs" + of, admin.incrementalAlterConfigs(Map.of(resource, List.of(operation))).all());
            if (isKafka3 && resource.type() != ConfigResource.Type.BROKER_LOGGER) {
                print("alterConfigs" + of, admin.alterConfigs(Map.of(resource, new Config(List.of(entry)))).all());
            }
        }
    }

    private static void security(Admin admin) throws Exception {
        var acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "orders", PatternType.LITERAL),
                new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW));
        print("createAcls", admin.createAcls(List.of(acl)).all());
        print("deleteAcls", admin.deleteAcls(List.of(AclBindingFilter.ANY)).all());
        print("describeAcls", admin.describeAcls(AclBindingFilter.ANY).values());
        var quota = new ClientQuotaAlteration(new ClientQuotaEntity(Map.of("user", "alice")),
                List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1024.0)));
        print("alterClientQuotas", admin.alterClientQuotas(List.of(quota)).all());
        print("alterUserScramCredentials", admin.alterUserScramCredentials(List.of(
                new UserScramCredentialUpsertion("alice", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"),
                new UserScramCredentialDeletion("bob", ScramMechanism.SCRAM_SHA_512))).all());
        print("createDelegationToken", admin.createDelegationToken().delegationToken());
        print("renewDelegationToken", admin.renewDelegationToken(new byte[64]).expiryTimestamp());
        print("expireDelegationToken", admin.expireDelegationToken(new byte[64]).expiryTimestamp());
    }

    private static void cluster(Admin admin) throws Exception {
        var update = new FeatureUpdate((short) 21, FeatureUpdate.UpgradeType.UPGRADE);
        var directory = new Uuid(1, 2);
        print("describeCluster", admin.describeCluster().nodes());
        print("describeMetadataQuorum", admin.describeMetadataQuorum().quorumInfo());
        print("updateFeatures", admin.updateFeatures(Map.of("metadata.version", update), new UpdateFeaturesOptions()).all());
        print("unregisterBroker", admin.unregisterBroker(1).all());
        print("addRaftVoter", admin.addRaftVoter(2, directory, Set.of(new RaftVoterEndpoint("CONTROLLER", "localhost", 1))).all());
        print("removeRaftVoter", admin.removeRaftVoter(2, directory).all());
    }

    private static void print(String call, KafkaFuture<?> result) throws InterruptedException {
        try {
            result.get();
            System.out.println(call + " succeeded");
        } catch (ExecutionException failure) {
            System.out.println(call + " " + failure.getCause().getClass().getSimpleName());
        }
    }
}
