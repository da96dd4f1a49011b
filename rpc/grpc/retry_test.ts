import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type Item, Items } from "./_test_service.ts";
import {
  grpcClient,
  GrpcError,
  GrpcServer,
  Metadata,
  type MethodConfig,
  type ServerCall,
  type ServiceConfig,
  status,
} from "./mod.ts";

const RETRY: MethodConfig = {
  name: [{ service: "test.Items" }],
  retryPolicy: {
    maxAttempts: 3,
    initialBackoff: "0.001s",
    maxBackoff: "0.01s",
    backoffMultiplier: 2,
    retryableStatusCodes: ["UNAVAILABLE"],
  },
};

/** A server whose handler gets the number of the call, and a client with a config. */
async function start(
  serviceConfig: ServiceConfig,
  get: (call: ServerCall<Item, Item>, count: number) => unknown,
) {
  let count = 0;
  const server = await new GrpcServer().add(Items, {
    get: (call: ServerCall<Item, Item>) => get(call, count++),
  }).start({ port: 0 });
  const client = grpcClient(Items, `127.0.0.1:${server.port}`, { serviceConfig });
  return {
    client,
    get count() {
      return count;
    },
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await server.close();
    },
  };
}

const unavailable = () => new GrpcError(status.UNAVAILABLE, "busy");

ifAllowed.test("grpcClient() retries as the service config says", async () => {
  const statuses: number[] = [];
  await using test = await start({ methodConfig: [RETRY] }, (call, count) => {
    if (count < 2) throw unavailable();
    return { text: String(call.metadata.get("grpc-previous-rpc-attempts")) };
  });
  const onStatus = ({ code }: { code: number }) => statuses.push(code);
  assertEquals(await test.client.get({ text: "" }, { onStatus }), { text: "2" });
  assertEquals(statuses, [status.OK]);
});

ifAllowed.test("grpcClient() retries no more often, and nothing else, than it may", async () => {
  await using test = await start({ methodConfig: [RETRY] }, (call) => {
    if (call.request.text === "other") throw new GrpcError(status.INTERNAL, "broken");
    const never = new Metadata({ "grpc-retry-pushback-ms": "-1" });
    if (call.request.text === "never") throw new GrpcError(status.UNAVAILABLE, "go away", never);
    throw unavailable();
  });
  for (const [text, calls] of [["", 3], ["other", 1], ["never", 1]] as const) {
    const before = test.count;
    await assertRejects(() => test.client.get({ text }), GrpcError);
    assertEquals(test.count - before, calls, text);
  }
});

ifAllowed.test("grpcClient() stops retrying while too many calls fail", async () => {
  const retryThrottling = { maxTokens: 4, tokenRatio: 0.1 };
  await using test = await start({ methodConfig: [RETRY], retryThrottling }, () => {
    throw unavailable();
  });
  for (let call = 0; call < 5; call++) {
    await assertRejects(() => test.client.get({ text: "" }), GrpcError);
  }
  assertEquals(test.count, 6);
});

ifAllowed.test("grpcClient() hedges: the first response counts, and the others are cancelled", async () => {
  const cancelled = Promise.withResolvers<void>();
  await using test = await start({
    methodConfig: [{ name: [{}], hedgingPolicy: { maxAttempts: 3, hedgingDelay: "0.02s" } }],
  }, (call, count) => {
    if (count > 0) return { text: "second" };
    call.signal.addEventListener("abort", () => cancelled.resolve());
    return new Promise(() => {});
  });
  assertEquals(await test.client.get({ text: "" }), { text: "second" });
  await cancelled.promise;
});

ifAllowed.test("grpcClient() takes timeouts from the closest match, and refuses broken configs", async () => {
  const methodConfig: MethodConfig[] = [
    { name: [{ service: "test.Items", method: "Get" }], timeout: "0.01s" },
    { name: [{}], timeout: "100s" },
  ];
  await using test = await start({ methodConfig }, () => new Promise(() => {}));
  const error = await assertRejects(() => test.client.get({ text: "" }), GrpcError);
  assertEquals(error.code, status.DEADLINE_EXCEEDED);
  for (
    const broken of [{ timeout: "1m" }, { hedgingPolicy: { maxAttempts: 1 } }, {
      ...RETRY,
      hedgingPolicy: { maxAttempts: 2 },
    }]
  ) {
    const serviceConfig = { methodConfig: [{ name: [{}], ...broken }] };
    assertThrows(() => grpcClient(Items, "localhost:1", { serviceConfig }), TypeError);
  }
});
