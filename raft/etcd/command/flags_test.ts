import { assertEquals, assertThrows } from "@std/assert";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { temporaryFolder } from "../../testdata/cluster.ts";
import { Flags, serverOptionsOf } from "./_flags.ts";

function flagsOf(config: string, ...args: string[]): Flags {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/etcd.yml`, config);
  return Flags.parse(["--config-file", `${folder.path}/etcd.yml`, ...args]) as Flags;
}

Deno.test("--config-file takes etcd's YAML in place of flags", async () => {
  const flags = flagsOf(
    `
name: 'west' # a comment
data-dir:
wal-dir: ""
proxy: off
proxy-dial-timeout: 1000
listen-client-urls: [http://127.0.0.1:0, "unix://socket"]
auto-compaction-retention: "2"
quota-backend-bytes: 8589934592
peer-transport-security:
  auto-tls: true
  allowed-cn: [member]
`,
    "--data-dir=ignored",
  );
  const { dataDir, listenClientUrls, autoCompaction, limits, tls, peerTls } = await serverOptionsOf(
    flags,
  );
  assertEquals(
    [dataDir, listenClientUrls, autoCompaction, limits, tls, peerTls?.allowedCommonName],
    [
      "west.etcd",
      ["http://127.0.0.1:0", "unix://socket"],
      { ageMs: 7_200_000 },
      { quotaBytes: 2 ** 33 },
      undefined,
      "member",
    ],
  );
  assertEquals(
    flagsOf('{"client-transport-security": {"client-cert-auth": true}}').isOn("client-cert-auth"),
    true,
  );
});

Deno.test("--config-file refuses settings that it would not honour", () => {
  const cases = {
    "client-transport-security:\n  client-cert-aut: true": "client-cert-aut is not supported",
    "peer-transport-security: true": "name: value",
    "proxy: readonly": "proxy is not supported",
    "name: { a: 1 }": "name needs a text",
    "name: a\nname: b": "line 2",
    "- name": "name: value",
  };
  for (const [config, reason] of Object.entries(cases)) {
    assertThrows(() => flagsOf(config), UsageError, reason);
  }
});

Deno.test("the flags that Kubernetes' installers pass are taken", async () => {
  const optionsOf = (...args: string[]) => serverOptionsOf(Flags.parse(args) as Flags);
  assertEquals(
    await optionsOf("--metrics=extensive", "--grpc-keepalive-min-time=5s"),
    await optionsOf(),
  );
});
