/** The options of `init`, `serve`, `join` and `restore`. One that is left out keeps what the folder remembers. */
import * as fs from "node:fs";
import {
  readChoice,
  readDuration,
  readPort,
  readSize,
  UsageError,
} from "../../../_internal/cli/command_line.ts";
import type { Given, Options } from "../../../_internal/cli/commands.ts";
import { absolutePath } from "../../../_internal/platform.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import type { MemberOptions } from "./identity.ts";
import { DATA_OPTION, folderOf } from "./connection.ts";

/** Options that JSON can carry to another process. */
export type NodeOptions = Omit<MemberOptions, "log" | "restore" | "settings"> & {
  settings?: Record<string, unknown>;
};

export const NODE_OPTIONS: Options = {
  ...DATA_OPTION,
  "--name <name>": "The node's name. [default: the next free node-N]",
  "--host <address>":
    "The address to listen on. [default: 127.0.0.1; join: the one that reaches URL]",
  "--advertise <host>": "Where others reach this machine; needed with --host 0.0.0.0.",
  "--port <number>": "The API's port. For all ports, 0 picks a free one. [default: 8443]",
  "--etcd-port <number>": "etcd's port for clients; members use the next. [default: 2379 if free]",
  "--http-port <number>": "The proxy's port for HTTP. [default: 8080]",
  "--https-port <number>": "The proxy's port for HTTPS. [default: 443]",
  "--mesh-port <number>":
    "The port for traffic between proxies. [default: 8444 beside 8443, if free]",
  "--dns-port <number>": "The DNS server's port. [default: 8053 beside 8443, if free]",
  "--http-host <address>": "The address that the proxy listens on.",
  "--driver <name>": "process or container. [default: process]",
  "--memory <size>": "The memory that replicas may reserve. [default: the machine's]",
  "--cpus <number>": "The processors that they may reserve. [default: the machine's]",
  "--label <name=value>...": "A label for constraints.",
  "--node-timeout <duration>": "The silence after which a node loses its replicas. [default: 10s]",
  "--trusted-proxy <range>...": "Trust X-Forwarded-* from this address, or from none.",
  "--certificate <file>...": "A PEM file with a certificate for domains and its key, or none.",
  "--acme-agree": "Get certificates for domains, and accept the authority's terms.",
  "--acme-email <address>": "The contact for the authority.",
  "--acme-directory <url>": "The authority's directory. [default: Let's Encrypt]",
  "--acme-ca <file>": "The certificate to trust for that directory.",
};
export const ETCD_OPTIONS: Options = {
  "--etcd <urls>": "Keep the state in an existing etcd cluster.",
  "--etcd-ca <file>": "The certificate to trust for it.",
  "--etcd-cert <file>": "The certificate to present to it.",
  "--etcd-key <file>": "That certificate's private key.",
  "--etcd-prefix </path/>": "The prefix of the keys. [default: /groundwork/]",
};
const MIN_NODE_TIMEOUT_MS = 2_000;

function readText(path: string | undefined): string | undefined {
  return path === undefined ? undefined : decodeText(fs.readFileSync(path), path);
}

function readDecimal(option: string, value: string | undefined, least: number): number | undefined {
  if (value === undefined) return undefined;
  if (/^\d{1,6}(?:\.\d{1,3})?$/.test(value) && Number(value) >= least) return Number(value);
  throw new UsageError(`--${option} needs a number from ${least} on, not "${value}"`);
}

function readLabels(labels: readonly string[]): Record<string, string> | undefined {
  const pairs = labels.map((label) => {
    const [, name, value] = /^([a-z\d][\w./-]{0,62})=(\S{0,63})$/i.exec(label) ?? [];
    if (name === undefined) throw new UsageError(`--label needs NAME=VALUE, not "${label}"`);
    return [name, value];
  });
  return pairs.length > 0 ? Object.fromEntries(pairs) : undefined;
}

function readList(values: readonly string[] = []): string[] | undefined {
  return values.length > 0 ? values.filter((value) => value !== "none") : undefined;
}

function readAcme({ text, flags }: Given): object | undefined {
  const { "acme-email": email, "acme-directory": directoryUrl, "acme-ca": ca } = text;
  if (!flags["acme-agree"]) {
    if ((email ?? directoryUrl ?? ca) === undefined) return undefined;
    throw new UsageError("Certificates need --acme-agree, which accepts the authority's terms");
  }
  if (email !== undefined && !/^[^\s@]+@[^\s@]+$/.test(email)) {
    throw new UsageError(`--acme-email needs an address, not "${email}"`);
  }
  if (directoryUrl !== undefined && !URL.canParse(directoryUrl)) {
    throw new UsageError(`--acme-directory needs a URL, not "${directoryUrl}"`);
  }
  const contact = email && `mailto:${email}`;
  return { agreesToTerms: true, contact, directoryUrl, caCerts: ca && [readText(ca)] };
}

function readEtcd({ text }: Given): MemberOptions["etcd"] {
  if (text["etcd"] === undefined) {
    const stray = ["etcd-ca", "etcd-cert", "etcd-key", "etcd-prefix"].find((name) =>
      text[name] !== undefined
    );
    if (stray !== undefined) throw new UsageError(`--${stray} needs --etcd`);
    return undefined;
  }
  return {
    urls: text["etcd"].split(","),
    ca: readText(text["etcd-ca"]),
    cert: readText(text["etcd-cert"]),
    key: readText(text["etcd-key"]),
    prefix: text["etcd-prefix"],
  };
}

/** Returns the options that were given, and no others. */
export function readNodeOptions(parsed: Given): NodeOptions {
  const { text, lists } = parsed;
  const port = (name: string) => readPort(name, text[name]);
  const driver = readChoice("driver", text["driver"], ["process", "container"]);
  const memoryBytes = readSize("memory", text["memory"]);
  if (memoryBytes !== undefined && memoryBytes < 2 ** 20) {
    throw new UsageError(`--memory needs a size such as 4gb, not "${text["memory"]}"`);
  }
  const timeoutMs = readDuration("node-timeout", text["node-timeout"], "s");
  if (timeoutMs !== undefined && timeoutMs < MIN_NODE_TIMEOUT_MS) {
    throw new UsageError(`--node-timeout needs at least ${MIN_NODE_TIMEOUT_MS / 1_000}s`);
  }
  return JSON.parse(JSON.stringify(
    {
      folder: folderOf(text),
      name: text["name"],
      hostname: text["host"],
      advertise: text["advertise"],
      port: port("port"),
      etcdPort: port("etcd-port"),
      etcd: readEtcd(parsed),
      settings: {
        driver,
        httpPort: port("http-port"),
        httpsPort: port("https-port"),
        dnsPort: port("dns-port"),
        meshPort: port("mesh-port"),
        httpHostname: text["http-host"],
        labels: readLabels(lists["label"] ?? []),
        memoryBytes,
        cpus: readDecimal("cpus", text["cpus"], 0.001),
        nodeTimeoutMs: timeoutMs && Math.round(timeoutMs),
        acme: readAcme(parsed),
        trustedProxies: readList(lists["trusted-proxy"]),
        certificates: readList(lists["certificate"])?.map((path) => absolutePath(path)),
      },
    } satisfies NodeOptions,
  ));
}
