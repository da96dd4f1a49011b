import { createPublicKey } from "node:crypto";
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { temporaryFolder } from "../../../raft/testdata/cluster.ts";
import { SERVE_ETCD } from "./etcd_command.ts";
import { Flags, serverOptionsOf } from "./flags.ts";

function flagsOf(config: string, ...args: string[]): Flags {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/etcd.yml`, config);
  return Flags.parse(["--config-file", `${folder.path}/etcd.yml`, ...args]) as Flags;
}

ifAllowed.test("--config-file takes etcd's YAML in place of flags", async () => {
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

ifAllowed.test("--config-file refuses settings that it would not honour", () => {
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

ifAllowed.test("the flags that Kubernetes' installers pass are taken", async () => {
  const optionsOf = (...args: string[]) => serverOptionsOf(Flags.parse(args) as Flags);
  assertEquals(
    await optionsOf("--metrics=extensive", "--grpc-keepalive-min-time=5s"),
    await optionsOf(),
  );
});

const authority = new TestAuthority();
const { cert, key } = authority.issue("member");
const FILES = {
  cert,
  key,
  ca: authority.cert,
  crl: authority.revocationList(),
  der: "\x30\x00",
  secret: "sesame",
};

/** Reads flags in which `@name` is one of the files. */
function withFiles() {
  const folder = temporaryFolder();
  for (const [name, text] of Object.entries(FILES)) {
    Deno.writeTextFileSync(`${folder.path}/${name}`, text);
  }
  const argsOf = (line: string) =>
    `--data-dir=@data ${line}`.trim().split(" ").map((word) =>
      word.replaceAll("@", `${folder.path}/`)
    );
  const optionsOf = async (line: string) =>
    await serverOptionsOf(Flags.parse(argsOf(line)) as Flags);
  return { argsOf, optionsOf, [Symbol.dispose]: () => folder[Symbol.dispose]() };
}

ifAllowed.test("flags become a server's options", async () => {
  using files = withFiles();
  const pair = "--cert-file=@cert --key-file=@key";
  const peerPair = pair.replaceAll("--", "--peer-");
  const auth = { tokenTtlMs: 300_000, commonNames: false };
  const checks = { insecureSkipVerify: false, skipClientSanVerification: false };
  const secret = new TextEncoder().encode(FILES.secret);
  const cases: [line: string, Record<string, unknown>][] = [
    ["", {
      listenClientUrls: ["http://localhost:2379"],
      listenPeerUrls: ["http://localhost:2380"],
      auth,
      tls: undefined,
    }],
    ["", {
      heartbeatMs: 100,
      electionMs: 1_000,
      strictReconfigCheck: true,
      autoCompaction: undefined,
      limits: {},
    }],
    ["--port=1", { listenClientUrls: ["http://127.0.0.1:1"], listenPeerUrls: undefined }],
    ["--host=::1", {
      listenClientUrls: ["http://[::1]:2379"],
      listenPeerUrls: ["http://localhost:2380"],
    }],
    ["--port=1 --auto-tls", { listenClientUrls: ["https://127.0.0.1:1"] }],
    ["--port=1 --initial-advertise-peer-urls=http://a:1", {
      listenPeerUrls: ["http://localhost:2380"],
    }],
    ["--port=1 --initial-cluster=default=http://localhost:2380", {
      listenPeerUrls: ["http://localhost:2380"],
    }],
    ["--password-file=@secret", { password: "sesame", listenPeerUrls: undefined }],
    ["--tls-cert=@cert --tls-key=@key", {
      listenClientUrls: ["https://127.0.0.1:2379"],
      tls: { cert, key },
    }],
    ["--tls-cert=@cert --tls-key=@key --listen-client-urls=https://a:1", {
      listenClientUrls: ["https://a:1"],
    }],
    [pair, { listenClientUrls: ["http://localhost:2379"], peerTls: undefined }],
    [`${peerPair} --peer-cert-allowed-hostname=m`, {
      peerTls: { cert, key, ...checks, allowedHostname: "m" },
    }],
    ["--heartbeat-interval=7 --election-timeout=2s --snapshot-count=0", {
      heartbeatMs: 7,
      electionMs: 2_000,
      snapshotEntries: undefined,
    }],
    ["--snapshot-count=5 --strict-reconfig-check=0", {
      snapshotEntries: 5,
      strictReconfigCheck: false,
    }],
    ["--max-request-bytes=0 --max-txn-ops=3 --max-staleness=0s", {
      limits: { maxTxnOperations: 3 },
      maxStalenessMs: undefined,
    }],
    ["--auto-compaction-retention=30m", { autoCompaction: { ageMs: 1_800_000 } }],
    ["--auto-compaction-retention=0", { autoCompaction: undefined }],
    ["--auto-compaction-mode=revision --auto-compaction-retention=9", {
      autoCompaction: { revisions: 9 },
    }],
    ["--auto-compaction-mode=revision", { autoCompaction: undefined }],
    ["--auth-token-ttl=9 --bcrypt-cost=5", { auth: { ...auth, tokenTtlMs: 9_000, bcryptCost: 5 } }],
    ["--auth-token=jwt,sign-method=HS256,priv-key=@secret,ttl=1m --auth-token-ttl=9", {
      auth: {
        ...auth,
        tokenTtlMs: 60_000,
        jwt: { algorithm: "HS256", signingKey: secret, verificationKey: secret },
      },
    }],
  ];
  for (const [line, expected] of cases) {
    const options = await files.optionsOf(line) as Record<string, unknown>;
    assertEquals(
      Object.fromEntries(Object.keys(expected).map((name) => [name, options[name]])),
      expected,
      line,
    );
  }
  for (
    const [file, list] of [["crl", FILES.crl], [
      "der",
      "-----BEGIN X509 CRL-----\nMAA=\n-----END X509 CRL-----",
    ]]
  ) {
    const { tls, auth } = await files.optionsOf(
      `${pair} --trusted-ca-file=@ca --client-cert-auth --client-crl-file=@${file}`,
    );
    assertEquals([tls!.authorities!.length, tls!.revocationLists![0]!.trim(), auth!.commonNames], [
      1,
      list!.trim(),
      true,
    ]);
  }
  assertEquals((await files.optionsOf("--peer-auto-tls")).peerTls?.insecureSkipVerify, true);
  const { x } = createPublicKey(key).export({ format: "jwk" });
  for (const keys of ["pub-key=@cert", "priv-key=@key", "pub-key=@cert,priv-key=@key"]) {
    const jwt = (await files.optionsOf(`--auth-token=jwt,sign-method=ES256,${keys}`)).auth!.jwt!;
    const [verifying, signing] = [jwt.verificationKey, jwt.signingKey] as JsonWebKey[];
    assertEquals([verifying!.x, verifying!.d, signing?.x], [
      x,
      undefined,
      keys.includes("priv") ? x : undefined,
    ]);
  }
});

ifAllowed.test("flags that contradict each other or lack a part are refused", async () => {
  using files = withFiles();
  const cases = {
    "--data=a": "Give --data or --data-dir, not both.",
    "--port=1 --listen-client-urls=http://a:1": "Give --listen-client-urls, or --host and --port.",
    "--strict-reconfig-check=maybe": 'needs one of true, false, 1, 0, not "maybe"',
    "--enable-v2": "The v2 API is not supported.",
    "--client-cert-auth": "needs a --trusted-ca-file",
    "--peer-crl-file=@crl": "needs a --peer-trusted-ca-file",
    "--trusted-ca-file=@secret": "needs a --trusted-ca-file",
    "--trusted-ca-file=@ca": "TLS needs --cert-file and --key-file.",
    "--cert-file=@cert": "TLS needs --cert-file and --key-file.",
    "--peer-key-file=@key": "TLS needs --peer-cert-file and --peer-key-file.",
    "--auth-token=other": "--auth-token needs simple or jwt.",
    "--auth-token=jwt,sign-method=none,priv-key=@key": "needs a sign-method",
    "--auth-token=jwt,sign-method=ES256": "needs a sign-method",
    "--auth-token=jwt,sign-method=HS256,pub-key=@key": "needs a sign-method",
    "--initial-cluster=default=a:1": '"a:1" is not a URL',
    "--initial-cluster=default=http://a:1": "must have default=http://localhost:2380",
    "--listen-peer-urls=unix://@socket,unix://@socket": "has a URL twice",
    "--initial-cluster-state=existing":
      "no member of the cluster responds (no other member is known)",
  };
  for (const [line, reason] of Object.entries(cases)) {
    await assertRejects(() => files.optionsOf(line), Error, reason);
  }
});

ifAllowed.test("`etcd serve` logs etcd's words at its level and in its format", async () => {
  using files = withFiles();
  const serve = async (line: string) => {
    const stop = new AbortController();
    const [printed, logged]: [string[], string[]] = [[], []];
    const streams = {
      output: (line: string) => void printed.push(line),
      error: (line: string) => void logged.push(line),
    };
    const serving = SERVE_ETCD.run({ args: files.argsOf(`--port=0 ${line}`) } as never, {
      streams,
      signal: stop.signal,
    });
    await until(() => printed.length > 0);
    stop.abort();
    await serving;
    return [
      printed[0]!.replace(/http:[\d./:]+/, "URL"),
      logged.find((line) => line.includes("ready to serve")),
    ];
  };
  const [listening, text] = await serve("");
  assertEquals(listening, "Listening on URL");
  assertMatch(text!, /^\S+Z info ready to serve client requests on 127\.0\.0\.1:\d+$/);
  assertEquals(
    JSON.parse((await serve("--log-format=json --log-level=error --debug"))[1]!).level,
    "info",
  );
  assertEquals((await serve("--log-level=warn"))[1], undefined);
  assertMatch((await serve("--version"))[0]!, /^etcd Version: 3\.4\./);
});
