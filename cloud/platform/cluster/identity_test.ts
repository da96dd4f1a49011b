import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { PlatformError } from "../platform_error.ts";
import type { NodeFile } from "./folder.ts";
import { checkApplicant, checkMemberOptions, identify, type MemberOptions } from "./identity.ts";

Deno.test("`checkMemberOptions()` refuses an existing etcd that it could not use safely", () => {
  const [plain, secure] = ["http://a:1", "https://b:1"];
  const cases: [Partial<MemberOptions>, string?][] = [
    [{ etcd: { urls: [plain], prefix: "/a/" }, etcdPort: 0 }],
    [{ etcd: { urls: [secure], ca: "a", cert: "b", key: "c" } }],
    [{ hostname: "::1", advertise: "a.example" }],
    [{ hostname: "a:1" }, "without a port"],
    [{ hostname: 1 as never }, "without a port"],
    [{ etcd: { urls: [plain] }, join: { url: "a", token: "b" } }, "leave out --etcd"],
    [{ etcd: { urls: [plain] }, etcdPort: 1 }, "has no effect"],
    [{ etcd: { urls: [] } }, "needs URLs"],
    [{ etcd: { urls: [plain, "http://a"] } }, "needs URLs"],
    [{ etcd: { urls: [plain, secure] } }, "With TLS"],
    [{ etcd: { urls: [plain], ca: "a" } }, "With TLS"],
    [{ etcd: { urls: [plain], cert: "a", key: "b" } }, "With TLS"],
    [{ etcd: { urls: [secure], cert: "a" } }, "go together"],
    [{ etcd: { urls: [plain], prefix: "/a" } }, "ends with a slash"],
  ];
  for (const [options, message] of cases) {
    const check = () => checkMemberOptions({ folder: "a", ...options });
    if (message) assertThrows(check, PlatformError, message);
    else check();
  }
  const applicant = { id: "0".repeat(16), host: "a", port: 1, etcdPort: 2, peerPort: 3 };
  assertThrows(() => checkApplicant({ ...applicant, name: "root" }), PlatformError, "DNS label");
});

const OLD = {
  name: "node-1",
  hostname: "192.0.2.1",
  host: "192.0.2.1",
  port: 9,
  etcdPort: 10,
  peerPort: 11,
  members: { "node-1": { state: "joined" }, "node-2": { state: "removed" } },
} as unknown as NodeFile;
const LOCAL = { hostname: "127.0.0.1", host: "127.0.0.1" };
const IN_CLUSTER = { raft: {}, members: { a: { state: "joined" }, b: { state: "joined" } } };

/** Nothing is bound: the folder has etcd's ports, and the API's is only noted. */
function identified(old: object, options: Partial<MemberOptions>): Promise<NodeFile> {
  const bind = (_: string, port: number) => Promise.resolve(port);
  return identify({ folder: "a", ...options }, { ...OLD, ...old }, bind);
}

Deno.test("`identify()` keeps the addresses that a folder remembers, unless options change them", async () => {
  const cases: [object, Partial<MemberOptions>, string][] = [
    [{}, { name: "node-1" }, "192.0.2.1 192.0.2.1 9"],
    [{}, { port: 0, etcdPort: 0 }, "192.0.2.1 192.0.2.1 9"],
    [{}, { port: 8, etcdPort: 10 }, "192.0.2.1 192.0.2.1 8"],
    [{}, { hostname: "0.0.0.0" }, "0.0.0.0 192.0.2.1 9"],
    [{ raft: {} }, { hostname: "192.0.2.2" }, "192.0.2.2 192.0.2.2 9"],
    [{ host: "a.example" }, {}, "192.0.2.1 a.example 9"],
    [{}, { advertise: "a.example" }, "192.0.2.1 a.example 9"],
    [{ members: IN_CLUSTER.members }, { hostname: "::1" }, "::1 ::1 9"],
    [IN_CLUSTER, { port: 8 }, "192.0.2.1 192.0.2.1 8"],
    [{ isPortLoose: true }, {}, "192.0.2.1 192.0.2.1 9 loose"],
    [{ isPortLoose: true }, { port: 8 }, "192.0.2.1 192.0.2.1 8"],
  ];
  for (const [old, options, expected] of cases) {
    const { hostname, host, port, isPortLoose, etcdPort, peerPort } = await identified(
      old,
      options,
    );
    assertEquals(`${hostname} ${host} ${port}${isPortLoose ? " loose" : ""}`, expected);
    assertEquals([etcdPort, peerPort], [10, 11]);
  }
  const external = { urls: ["a"], prefix: "/a/" };
  assertEquals((await identified({ external }, { etcd: { urls: ["b"] } })).external, {
    ...external,
    urls: ["b"],
  });
});

Deno.test("`identify()` refuses an address at which the others would not find the node", async () => {
  const cases: [object, Partial<MemberOptions>, string][] = [
    [LOCAL, { hostname: "0.0.0.0" }, "Cannot listen on 0.0.0.0 as 0.0.0.0"],
    [LOCAL, { advertise: "a.example" }, "Cannot listen on 127.0.0.1 as a.example"],
    [IN_CLUSTER, { advertise: "a.example" }, "Cannot change the address of node-1"],
    [{ external: { prefix: "/a/" } }, { etcd: { urls: [], prefix: "/b/" } }, "is elsewhere"],
    [{}, { restore: {} as never }, "holds a node already"],
  ];
  for (const [old, options, message] of cases) {
    await assertRejects(() => identified(old, options), PlatformError, message);
  }
  // A new node that others are to reach listens on all addresses.
  for (const [advertise, expected] of [["a.example", "0.0.0.0:8443"], ["::1", "127.0.0.1:8443"]]) {
    const refuse = (hostname: string, port: number) =>
      Promise.reject(new Error(`${hostname}:${port}`));
    await assertRejects(
      () => identify({ folder: "a", advertise }, undefined, refuse),
      Error,
      expected,
    );
  }
});
