import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { grpcClient, GrpcError, healthService, Metadata } from "../../../rpc/grpc/mod.ts";
import { registryResolver } from "../../../rpc/mod.ts";
import { fileHost } from "../files/service.ts";
import { rpcService } from "./service.ts";
import { Stack, type StackOptions } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";

async function withStack(
  options: StackOptions,
  use: (at: { address: string; url: string; files: string }) => Promise<void>,
): Promise<void> {
  const dataDir = await Deno.makeTempDir();
  const services = [fileHost({ port: 0 }), rpcService({ port: 0 }), webConsole({ port: 0 })];
  const stack = new Stack(services, { dataDir, ...options });
  await stack.start();
  try {
    const [files, rpc, console] = services.map(({ endpoints }) => endpoints[0]!.url) as [
      string,
      string,
      string,
    ];
    await use({ address: rpc.replace("grpc://", ""), url: `${console}rpc`, files });
  } finally {
    await stack.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
}

ifAllowed.test("The RPC service tells by gRPC and by its registry which services run", () =>
  withStack({}, async ({ address, files }) => {
    await using health = grpcClient(healthService(), address);
    assertEquals(await health.check({ service: "files" }), { status: 1 });
    await assertRejects(() => health.check({ service: "none" }), GrpcError, "unknown service");
    const resolver = registryResolver(`http://${address}`, "files");
    const [endpoint] = await resolver.resolve(AbortSignal.timeout(5_000));
    assertEquals(endpoint, { url: files, metadata: { label: "HTTP" } });
    const page = await fetch(`http://${address}/services`, {
      headers: { origin: "http://a.example" },
    });
    assertEquals(page.status, 403);
    await page.body?.cancel();
  }));

ifAllowed.test("The RPC page lists methods and instances, and calls with and without streams", () =>
  withStack({}, async ({ url }) => {
    const page = await (await fetch(url)).text();
    assertMatch(page, /SendMessage<\/a>/);
    assertMatch(page, /Chat <span class="muted small">streams both ways</);
    assertMatch(page, /<td>files<\/td><td class="code rpc-url">http:/);
    const path = /method=([^"&]*SendMessage)"/.exec(page)![1]!;
    const form = await (await fetch(`${url}?method=${path}`)).text();
    assertStringIncludes(form, "&#34;room&#34;: &#34;&#34;");
    const call = async (method: string, request: unknown): Promise<string> => {
      const body = new URLSearchParams({ method, request: JSON.stringify(request), server: "" });
      return await (await fetch(url, { method: "POST", body })).text();
    };
    const send = decodeURIComponent(path);
    const sent = await call(send, { room: "general", user: "ada", text: "<b>hello" });
    assertMatch(sent, /id="outcome" role="status">OK, \d+ ms</);
    const watch = await call("/grpc.health.v1.Health/Watch", { service: "files" });
    assertStringIncludes(watch, "&#34;status&#34;: &#34;SERVING&#34;");
    assertStringIncludes(watch, "DEADLINE_EXCEEDED");
    const list = [{ listServices: "" }, { fileByFilename: "none" }];
    const streamed = await call("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", list);
    assertStringIncludes(streamed, "grpc.health.v1.Health");
    assertStringIncludes(streamed, "not found");
    assertStringIncludes(await call(send, { nothing: 1 }), "nothing");
    assertStringIncludes(await call("/none/None", {}), "There is no such method.");
    assertStringIncludes(
      await (await fetch(`${url}?server=grpc://127.0.0.1:1`)).text(),
      "The registry has no such server.",
    );
  }));

ifAllowed.test("The stack's password guards gRPC, the registry, and what browsers can call", () =>
  withStack({ password: "secret" }, async ({ address, url }) => {
    await using health = grpcClient(healthService(), address);
    await assertRejects(() => health.check({ service: "" }), GrpcError, "The password is missing");
    const metadata = new Metadata();
    metadata.set("authorization", "Bearer secret");
    assertEquals(await health.check({ service: "" }, { metadata }), { status: 1 });

    const authorization = `Basic ${btoa(":secret")}`;
    const connect = async (headers: Record<string, string>): Promise<number> => {
      const response = await fetch(`http://${address}/grpc.health.v1.Health/Check`, {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body: "{}",
      });
      await response.body?.cancel();
      return response.status;
    };
    assertEquals(await connect({}), 401);
    assertEquals(await connect({ authorization }), 200);
    assertEquals(await connect({ authorization, origin: "http://a.example" }), 403);
    const services = await fetch(`http://${address}/services`);
    await services.body?.cancel();
    assertEquals(services.status, 401);
    const body = new URLSearchParams({
      method: "/grpc.health.v1.Health/Check",
      request: "{}",
      server: "",
    });
    const page = await fetch(url, { method: "POST", body, headers: { authorization } });
    assert((await page.text()).includes("SERVING"), "the page itself has the password");
  }));
