package submarine.example;

import java.io.FileInputStream;
import java.net.http.HttpClient;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Objects;
import java.util.UUID;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import submarine.client.ApiClient;
import submarine.client.api.ExperimentsApi;
import submarine.client.model.*;

/** Submits a job and waits until it ends. The optional argument is its image. */
public class SubmitJob {
  public static void main(String[] args) throws Exception {
    var client = new ApiClient();
    client.updateBaseUri(variable("SUBMARINE_API"));
    client.setHttpClientBuilder(HttpClient.newBuilder().sslContext(trusting(variable("SUBMARINE_CA"))));
    client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + variable("SUBMARINE_TOKEN")));
    var experiments = new ExperimentsApi(client);

    var spec = new ExperimentInput()
        .name("hello-java")
        .command(new ExperimentInputCommand("echo Hello from Java"))
        .resources(new ExperimentInputResources("cpu=1, memory=2Gi"));
    if (args.length > 0)
      spec.environment(new ExperimentInputEnvironment(new ExperimentInputEnvironmentAnyOf().image(args[0])));

    var idempotencyKey = UUID.randomUUID().toString();
    var job = experiments.experimentsCreate(new ExperimentsCreateRequest(spec), null, idempotencyKey);
    System.out.println("Submitted " + job.getId());
    while (job.getFinishedAt() == null) {
      Thread.sleep(1000);
      job = experiments.experimentsGet(job.getId(), null);
    }
    System.out.println(job.getState());
  }

  /** Returns a TLS context that trusts only the certificates in a PEM file. */
  static SSLContext trusting(String file) throws Exception {
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    try (var pem = new FileInputStream(file)) {
      for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(pem))
        store.setCertificateEntry("ca-" + store.size(), certificate);
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  static String variable(String name) {
    return Objects.requireNonNull(System.getenv(name), "Set the environment variable " + name + ".");
  }
}
