/** The options of `init`, `join` and `restore`. One that is left out keeps what the folder remembers. */
import * as fs from "node:fs";
import {
  type Arguments,
  readPort,
  readSize,
  UsageError,
} from "../../../_internal/cli/command_line.ts";
import { decodeText } from "../../../_internal/text_file.ts";
import type { MemberOptions } from "./_identity.ts";
import { folderOf } from "./connection.ts";

export type Parsed = Arguments<string, string, string>;
/** Options that JSON can carry to another process. */
export type NodeOptions = Omit<MemberOptions, "log" | "restore" | "settings"> & {
  settings?: Record<string, unknown>;
};

export const NODE_OPTIONS: readonly string[] = [
  ...["data", "name", "host", "advertise", "port", "etcd-port", "driver", "memory", "cpus"],
  ...["http-port", "https-port", "dns-port", "mesh-port", "http-host", "node-timeout"],
  ...["acme-email", "acme-directory", "acme-ca"],
];
export const ETCD_OPTIONS: readonly string[] = [
  "etcd",
  "etcd-ca",
  "etcd-cert",
  "etcd-key",
  "etcd-prefix",
];

function readText(path: string | undefined): string | undefined {
  return path === undefined ? undefined : decodeText(fs.readFileSync(path), path).text;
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

function readAcme({ text, flags }: Parsed): object | undefined {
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

function readEtcd({ text }: Parsed): MemberOptions["etcd"] {
  if (text["etcd"] === undefined) {
    const stray = ETCD_OPTIONS.find((name) => text[name] !== undefined);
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
export function readNodeOptions(parsed: Parsed): NodeOptions {
  const { text, lists } = parsed;
  const port = (name: string) => readPort(name, text[name]);
  const { driver } = text;
  if (driver !== undefined && driver !== "process" && driver !== "container") {
    throw new UsageError(`--driver is process or container, not "${driver}"`);
  }
  const memoryBytes = readSize("memory", text["memory"]);
  if (memoryBytes !== undefined && memoryBytes < 2 ** 20) {
    throw new UsageError(`--memory needs a size such as 4gb, not "${text["memory"]}"`);
  }
  const timeout = readDecimal("node-timeout", text["node-timeout"]?.replace(/(?<=\d)s$/, ""), 2);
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
        nodeTimeoutMs: timeout && Math.round(timeout * 1_000),
        acme: readAcme(parsed),
      },
    } satisfies NodeOptions,
  ));
}
