/** Loki's configuration file, of which the port, the limits and the retention have an effect. */
import { dirname } from "@std/path";
import { flatten } from "../../../servers/common/yaml/flatten.ts";
import { readText, Settings, toTree } from "../../../servers/common/yaml/settings.ts";
import type { LogHttpLimits, LogStoreLimits } from "../../../servers/loki/mod.ts";
import { refusedPartOf } from "./_harmless.ts";

/** The parts of a file that have an effect here. */
export interface LokiConfig {
  readonly port?: number | undefined;
  readonly retentionMs?: number | undefined;
  readonly limits: Partial<LogStoreLimits>;
  readonly httpLimits: Partial<LogHttpLimits>;
}

/** One section, which remembers the keys that were read. */
class Section {
  readonly #name: string;
  readonly #settings: Settings;
  readonly #read = new Set<string>();

  constructor(file: Settings, name: string) {
    this.#name = name;
    this.#settings = file.child(name, undefined);
  }

  /** Zero turns a limit off. */
  limit(key: string, kind: "count" | "durationMs" | "sizeBytes"): number | undefined {
    this.#read.add(key);
    if (!this.#settings.has(key)) return undefined;
    const isPlain = /^\d+$/.test(this.#settings.text(key, "")) && kind === "sizeBytes";
    return this.#settings[isPlain ? "count" : kind](key) || Infinity;
  }

  flag(key: string): boolean {
    this.#read.add(key);
    return this.#settings.flag(key, false);
  }

  /** The keys that were not read, or the section's name for all of them. */
  get ignored(): string[] {
    const keys = this.#settings.keys(), unread = keys.filter((key) => !this.#read.has(key));
    if (unread.length > 0 && unread.length === keys.length) return [this.#name];
    return unread.map((key) => `${this.#name}.${key}`);
  }
}

function given<Limits>(limits: Record<string, number | undefined>): Partial<Limits> {
  const entries = Object.entries(limits).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Partial<Limits>;
}

/**
 * Reads a file, if there is one, and gives `warn` the harmless keys, which have no effect.
 *
 * @throws {SettingsError} With the file, and the line or the key.
 */
export function readLokiConfig(
  location: string | URL | undefined,
  warn: (message: string) => void,
): LokiConfig {
  if (location === undefined) return { limits: {}, httpLimits: {} };
  const path = String(location);
  const origin = { name: path, folder: dirname(path) };
  const tree = toTree(readText(path), path);
  const file = new Settings(tree, undefined, origin);
  const refused = flatten(tree).map((setting) => refusedPartOf(...setting)).find(Boolean);
  if (refused !== undefined) file.fail("", `${refused} is not supported; leave it out`);

  const names = ["server", "limits_config", "compactor", "table_manager"];
  const sections = names.map((name) => new Section(file, name));
  const [server, limits, compactor, tables] = sections as [Section, Section, Section, Section];
  // As in Loki, a period counts only if the part that deletes is turned on.
  const retention = (part: Section, key: string, owner: Section) =>
    part.flag(key) ? owner.limit("retention_period", "durationMs") : undefined;
  const port = server.limit("http_listen_port", "count");
  if (port !== undefined && port !== Infinity && port > 0xffff) {
    file.fail("server.http_listen_port", "expected a port up to 65535");
  }
  const config: LokiConfig = {
    port: port === Infinity ? 0 : port,
    retentionMs: retention(compactor, "retention_enabled", limits) ??
      retention(tables, "retention_deletes_enabled", tables),
    limits: given({
      maxLineBytes: limits.limit("max_line_size", "sizeBytes"),
      maxLabels: limits.limit("max_label_names_per_series", "count"),
      maxLabelBytes: limits.limit("max_label_value_length", "count"),
      maxMetadataBytes: limits.limit("max_structured_metadata_size", "sizeBytes"),
      maxStreams: limits.limit("max_global_streams_per_user", "count"),
      maxSeries: limits.limit("max_query_series", "count"),
      maxTails: limits.limit("max_concurrent_tail_requests", "count"),
      queryTimeoutMs: limits.limit("query_timeout", "durationMs"),
    }),
    httpLimits: given({ maxLokiLines: limits.limit("max_entries_limit_per_query", "count") }),
  };
  // All tenants would see each other's lines.
  if (file.flag("auth_enabled", false)) {
    file.fail("auth_enabled", "tenants are not supported; set it to false");
  }
  names.push("auth_enabled");
  const others = file.keys().filter((key) => !names.includes(key));
  const ignored = [...others, ...sections.flatMap(({ ignored }) => ignored)];
  if (ignored.length > 0) warn(`these keys of ${path} have no effect: ${ignored.join(", ")}`);
  return config;
}
