import { assertEquals } from "@std/assert";
import { withServer } from "../../raft/testdata/cluster.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { probe } from "./_probes.ts";
import { api, testBackend, withBytes } from "./_test_backend.ts";
import { EtcdServer } from "./server.ts";

async function statusesOf(url: string, ...paths: string[]): Promise<number[]> {
  const responses = await Promise.all(paths.map((path) => fetch(url + path)));
  for (const response of responses) await response.body?.cancel();
  return responses.map(({ status }) => status);
}

ifAllowed.test("the JSON gateway refuses an unknown name in an enum, and ignores an unknown field", () =>
  withServer({}, async (client, { url }) => {
    const post = async (request: object) => {
      const response = await fetch(`${url}/v3/kv/txn`, {
        method: "POST",
        body: JSON.stringify(request),
      });
      return [response.status, (await response.json()).error];
    };
    const key = btoa("key");
    const success = [{ request_put: { key } }];
    assertEquals(await post({ compare: [{ key, target: "value" }], success }), [
      400,
      'unknown value "value" for enum etcdserverpb.Compare.CompareTarget',
    ]);
    const nested = { request_txn: { compare: [{ key, result: "NOT_EQUALS" }], success } };
    assertEquals((await post({ success: [nested] }))[0], 400);
    assertEquals(await client.get("key"), undefined);
    const compare = [{ key, target: "VERSION", colour: "red" }];
    assertEquals(await post({ compare, success }), [200, undefined]);
    assertEquals((await client.get("key"))?.version, 1n);
  }));

ifAllowed.test("the probes pass with a NOSPACE alarm, unless /health is asked without excluding it", () =>
  withServer({}, async (client, { url }) => {
    await client.call("Maintenance", "alarm", { action: 1, memberID: 1n, alarm: 1 });
    const paths = ["/health", "/health?exclude=CORRUPT", "/health?exclude=NOSPACE"];
    assertEquals(await statusesOf(url, ...paths, "/livez", "/readyz"), [503, 503, 200, 200, 200]);
    await client.call("Maintenance", "alarm", { action: 1, memberID: 1n, alarm: 2 });
    assertEquals(await statusesOf(url, "/livez", "/readyz", "/readyz/other"), [200, 503, 404]);
    assertEquals((await (await fetch(`${url}/version`)).json()).etcdserver, "3.4.31");
  }));

ifAllowed.test("a member without a quorum is live, but not ready", async () => {
  const url = `http://127.0.0.1:${freePort()}`;
  const members = new Map([[1n, ""], [2n, ""]]);
  await using _server = await EtcdServer.start({ port: 0, members, listenMetricsUrls: [url] });
  assertEquals(await statusesOf(url, "/health", "/readyz"), [503, 503]);
  const paths = ["/health?serializable=true", "/livez", "/readyz?exclude=linearizable_read"];
  assertEquals(await statusesOf(url, ...paths), [200, 200, 200]);
});

Deno.test("a member whose store cannot be read is neither live nor ready", async () => {
  const { backend } = testBackend();
  const { store } = backend.state;
  const request = api.PutRequest.encode(withBytes({ key: "a", value: "1" }));
  store.write(() => store.put(api.PutRequest.decode(request)));
  const paths = ["/livez", "/readyz/serializable_read", "/readyz/linearizable_read", "/health"]
    .concat("/health?serializable=true");
  const statuses = () =>
    Promise.all(
      paths.map(async (path) => (await probe(new URL(path, "http://a"), backend))!.status),
    );
  assertEquals(await statuses(), [200, 200, 200, 200, 200]);

  store.read = () => {
    throw new Error("EIO");
  };
  assertEquals(await statuses(), [503, 503, 503, 503, 503]);
});
