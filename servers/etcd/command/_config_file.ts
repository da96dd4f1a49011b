/** etcd's configuration file: YAML or JSON with the names of the flags, and two sections for TLS. */
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { readYaml } from "../../common/yaml/read.ts";

/** The prefix of the flags that each section stands for. */
const SECTIONS = new Map([["client-transport-security", ""], ["peer-transport-security", "peer-"]]);
const ALIASES = new Map([["peer-allowed-cn", "peer-cert-allowed-cn"], [
  "peer-allowed-hostname",
  "peer-cert-allowed-hostname",
]]);
/** Settings of etcd's sample file that only tune features which are left out. */
const IGNORED = /^(?:proxy-.*|discovery-fallback|enable-pprof|self-signed-cert-validity)$/;
/** A feature that is left out may be named, if it is turned off. */
const OFF = ["false", "off", "0"];

function settingsOf(mapping: unknown, prefix: string): [string, string][] {
  if (typeof mapping !== "object" || mapping === null || Array.isArray(mapping)) {
    throw new Error("it needs lines such as `name: value`");
  }
  return Object.entries(mapping).flatMap(([key, value]): [string, string][] => {
    if (value === null) return [];
    if (SECTIONS.has(key)) return settingsOf(value, SECTIONS.get(key)!);
    const items = [value].flat();
    if (items.some((item) => typeof item === "object")) {
      throw new Error(`${key} needs a text, a number or a list`);
    }
    return [[ALIASES.get(prefix + key) ?? prefix + key, items.join()]];
  });
}

/** The values of the flags in a file. Any other setting is an error, since it may be meant to keep somebody out. */
export function parseConfigFile(
  text: string,
  path: string,
  flags: readonly string[],
): Record<string, string> {
  try {
    const settings = settingsOf(readYaml(text) ?? {}, "").filter(([name, value]) =>
      value !== "" && !IGNORED.test(name)
    );
    const unknown = settings.find(([name, value]) => !flags.includes(name) && !OFF.includes(value));
    if (unknown !== undefined) throw new Error(`${unknown[0]} is not supported`);
    return Object.fromEntries(settings);
  } catch (error) {
    throw new UsageError(`Cannot use ${path}: ${(error as Error).message}`);
  }
}
