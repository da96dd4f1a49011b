import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { type Item, Items } from "./_test_service.ts";
import { GrpcServer, type ServerCall } from "./mod.ts";

for (const isSecure of [false, true]) {
  ifAllowed.test(`A script with an unclosed \`grpcClient\` exits once its calls are complete (TLS: ${isSecure})`, async () => {
    const { ca, cert, key } = makeCertificates();
    await using server = await new GrpcServer().add(Items, {
      async get(call: ServerCall<Item, Item>) {
        await sleep(100);
        return call.request;
      },
    }).start({ port: 0, ...isSecure && { tls: { cert, key } } });
    // The pause lets the connection release the process, which the second call must hold again.
    const output = await runWithHeap(
      128,
      `import { grpcClient } from "${import.meta.resolve("./mod.ts")}";
      import { Items } from "${import.meta.resolve("./_test_service.ts")}";
      const options = ${JSON.stringify(isSecure ? { tls: { caCerts: [ca] } } : {})};
      const client = grpcClient(Items, "127.0.0.1:${server.port}", options);
      const first = await client.get({ text: "a" });
      await new Promise((resolve) => setTimeout(resolve, 100));
      console.log(first.text, (await client.get({ text: "b" })).text);`,
    );
    assertEquals(output, "a b");
  });
}
