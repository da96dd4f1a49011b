/** The client and the service, without TLS, on an API that notes its calls. */
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { grpcClient } from "../../rpc/grpc/mod.ts";
import { grpcService } from "./_grpc_service.ts";
import { loadService, messageOf } from "./_schema.ts";
import type { PlatformApi, ProgressOptions } from "./api.ts";
import type { Host } from "./contract.ts";
import { PlatformClient } from "./platform_client.ts";
import { PlatformError } from "./platform_error.ts";

const ARTIFACT = { kind: "folder", name: "a", digest: `sha256:${"0".repeat(64)}`, sizeBytes: 1 };

async function connect(stack: AsyncDisposableStack, api: object) {
  const calls: unknown[] = [];
  const note = (name: string) => (...args: unknown[]) =>
    Promise.resolve(void calls.push(JSON.parse(JSON.stringify([name, ...args]))));
  const nodes = [{ name: "a", driver: "container" }];
  const whole = { status: () => Promise.resolve({ nodes }), deploy: note("deploy"), ...api };
  const host = {
    async receive(kind: string, _: string, chunks: AsyncIterable<Uint8Array>) {
      calls.push([kind, (await Array.fromAsync(chunks)).length]);
      return ARTIFACT;
    },
    store: () => Promise.resolve({ ...ARTIFACT, kind: "image", exposed: [80] }),
    build: (_: unknown, { target }: { target: string }) =>
      Promise.resolve({ ...ARTIFACT, kind: "image", name: target }),
  };
  const server = await grpcService(whole as unknown as PlatformApi, host as unknown as Host);
  const { url } = stack.use(await server.start({ hostname: "127.0.0.1", port: 0 }));
  const service = await loadService();
  const client: PlatformClient = stack.use(
    Reflect.construct(PlatformClient, [[{ target: url }, service]]),
  );
  return { client, calls, url, service };
}

ifAllowed.test("The client uploads, pulls and builds what a deployment names", async () => {
  await using stack = new AsyncDisposableStack();
  const { client, calls } = await connect(stack, {}), { path } = stack.use(temporaryFolder());
  Deno.writeTextFileSync(`${path}/Dockerfile`, "");
  await client.deploy([
    { name: "a", source: { kind: "rootfs", path } },
    { name: "b", source: { kind: "build", path, target: "last" } },
    { name: "c", source: { kind: "image", reference: "c" } },
  ]);
  assertEquals(calls, [["rootfs", 1], ["folder", 1], ["deploy", [
    { name: "a", artifact: ARTIFACT },
    { name: "b", artifact: { ...ARTIFACT, kind: "image", name: "last" } },
    { name: "c", artifact: { ...ARTIFACT, kind: "image", exposed: [80] } },
  ], { signal: {}, dryRun: false }]]);
  const missing = { name: "a", source: { kind: "folder", path: `${path}/none` } } as const;
  await assertRejects(() => client.deploy([missing]), PlatformError, "it does not exist");
});

ifAllowed.test("The service refuses folders of the caller, and secrets that are not base64", async () => {
  await using stack = new AsyncDisposableStack();
  const { url, service, calls } = await connect(stack, {});
  // deno-lint-ignore no-explicit-any -- the schema is known at run time only
  const stub: any = stack.use(grpcClient(service, url));
  const deploy = (deployment: object) =>
    Array.fromAsync(
      stub.deploy(messageOf(service.method("deploy")!.input, { deployments: [deployment] })),
    );
  for (
    const [deployment, message] of [
      [{ binds: [] }, "can't name a folder"],
      [{ source: { kind: "folder" } }, "can't name a folder"],
      [{ secrets: [{ value: "YQ" }] }, "must be base64"],
    ] as const
  ) await assertRejects(() => deploy(deployment), Error, message);
  await assertRejects(() => stub.upload([{ kind: "image" }]), Error, "The first chunk's kind");
  await deploy({ source: { kind: "image" }, secrets: [{ value: 1 }] });
  assertEquals(calls.length, 1);
});

ifAllowed.test("Calls pass on their options, results and errors, and leave out lines that pile up", async () => {
  await using stack = new AsyncDisposableStack();
  const say = (name: string, { progress, signal: _, ...rest }: ProgressOptions) =>
    Promise.resolve(progress!(`${name} ${JSON.stringify(rest)}`));
  const profile = Uint8Array.of(1, 2, 3), stop = new AbortController();
  const { client } = await connect(stack, {
    rollback: say,
    drain: say,
    profile: () => Promise.resolve(profile),
    restart: () => Promise.reject(new Error("broken")),
    async *logs(name: string, { signal }: ProgressOptions) {
      if (name === "none") throw new PlatformError("not_found", "none");
      yield { text: "line" };
      await new Promise((resolve) => signal!.addEventListener("abort", resolve));
    },
    remove(_: string, { progress }: ProgressOptions) {
      // It claims the length that is the limit.
      const long = { length: 16 << 20, toJSON: () => "long" } as unknown as string;
      for (const line of [long, "a", "b"]) progress!(line);
      return Promise.resolve();
    },
  });
  const lines: string[] = [], progress = (line: string) => void lines.push(line);
  await client.rollback("a", { release: 2, progress });
  await client.drain("b", { undo: true, progress });
  await client.remove("c", { progress });
  assertEquals(lines, [
    'a {"release":2}',
    'b {"undo":true}',
    "long",
    "2 lines were left out, since they were not read in time",
  ]);
  assertEquals(await client.profile("a"), profile);
  assertEquals(
    (await assertRejects(() => client.restart("a"), PlatformError, "broken")).code,
    "failed",
  );
  await assertRejects(() => Array.fromAsync(client.logs("none")), PlatformError, "none");
  for await (const _ of client.logs("a", { signal: stop.signal })) stop.abort();
  for (const wrong of [undefined, { server: "a" }]) {
    await assertRejects(() => PlatformClient.connect(wrong as never), PlatformError);
  }
});
