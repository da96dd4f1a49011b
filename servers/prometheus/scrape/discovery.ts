/** The targets of a job or a set of Alertmanagers: listed, in files, or from a source on the network. */
import { dirname } from "@std/path";
import { findFiles } from "../../common/cli/find_files.ts";
import { type Keys, readText, Settings, toTree } from "../../common/yaml/settings.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { type Clock, sleep } from "../../../_internal/time.ts";
import { JsonNumber, parse } from "../../../parser/json/mod.ts";
import { type LabelList, setLabel, toLabelList } from "../../series/internal.ts";
import { readSources, type TargetSource } from "./_target_sources.ts";

/** The kinds of discovery that Prometheus has beside ours. */
const OTHERS = [
  "aws",
  "azure",
  "consul",
  "digitalocean",
  "dockerswarm",
  "ec2",
  "eureka",
  "gce",
  "hetzner",
  "ionos",
  "kubernetes",
  "kuma",
  "lightsail",
  "linode",
  "marathon",
  "nerve",
  "nomad",
  "oci",
  "openstack",
  "outscale",
  "ovhcloud",
  "puppetdb",
  "scaleway",
  "serverset",
  "stackit",
  "triton",
  "uyuni",
  "vultr",
];
export const DISCOVERY_KEYS: Keys = [
  "static_configs",
  "file_sd_configs",
  "dns_sd_configs",
  "http_sd_configs",
  "docker_sd_configs",
  ...OTHERS.map((kind) => ({ unsupported: `${kind}_sd_configs` })),
];
export const ADDRESS = "__address__";
/** Files are polled, since watching misses mounted volumes and replaced links. */
const POLL_MS = 5000;

function targetsOf(settings: Settings, key: string): LabelList[] {
  return settings.children(key, ["targets", "labels"]).flatMap((group) => {
    const labels = toLabelList(Object.fromEntries(group.pairs("labels")));
    return group.texts("targets").map((address) => setLabel(labels, ADDRESS, address));
  });
}

type Watcher = { clock: Clock; signal: AbortSignal; onChange(): void; report(why: string): void };

export class Discovery {
  readonly staticTargets: readonly LabelList[];
  readonly #patterns: readonly string[];
  readonly #pollMs: number;
  readonly #sources: readonly TargetSource[];
  readonly #found = new Map<string, LabelList[]>();
  #files = new Map<string, { text: string; targets: LabelList[] }>();
  #problems = new Set<string>();

  constructor(settings: Settings) {
    const configs = settings.children("file_sd_configs", ["files", "refresh_interval"]);
    this.staticTargets = targetsOf(settings, "static_configs");
    this.#patterns = configs.flatMap((config) => {
      const paths = config.paths("files");
      if (paths.length > 0 && paths.every((path) => /\.(?:json|ya?ml)$/i.test(path))) return paths;
      return config.fail("files", "expected paths that end in .json, .yml or .yaml");
    });
    const intervalsMs = configs.map((it) => it.durationMs("refresh_interval") || POLL_MS);
    this.#sources = readSources(settings, (name, text) => parseTargets(name, text, true));
    this.#pollMs = configs.length === 0 ? Infinity : Math.min(POLL_MS, ...intervalsMs);
  }

  targets(): LabelList[] {
    const inFiles = Array.from(this.#files.values(), (file) => file.targets);
    return [this.staticTargets, ...inFiles, ...this.#found.values()].flat();
  }

  /** Watches until the signal aborts. It starts with the targets of an earlier configuration. */
  watch(watcher: Watcher, earlier: Discovery = this): void {
    const { clock, signal, onChange, report } = watcher;
    this.#files = earlier.#files;
    this.refresh(report);
    const timer = clock.every(this.#pollMs, () => this.refresh(report) && onChange());
    signal.addEventListener("abort", () => timer.cancel());
    for (const source of this.#sources) {
      this.#found.set(source.key, earlier.#found.get(source.key) ?? []);
      this.#poll(source, watcher);
    }
  }

  /** A source that fails keeps the targets that it had. */
  async #poll(source: TargetSource, { clock, signal, onChange, report }: Watcher): Promise<void> {
    for (
      let hasFailed = false;
      !signal.aborted;
      await sleep(source.intervalMs, { clock, signal })
    ) {
      const result = await source.fetch(signal).catch(messageOf);
      if (signal.aborted) return;
      if (typeof result !== "string") {
        this.#found.set(source.key, result);
        onChange();
      } else if (!hasFailed) report(result);
      hasFailed = typeof result === "string";
    }
  }

  /**
   * Reads the files again, and tells whether the targets have changed. A file that cannot be read
   * keeps the targets that it had. Each problem is reported once, until it has gone away.
   */
  refresh(report: (problem: string) => void): boolean {
    const before = this.#files, problems = new Set<string>();
    let paths = [...before.keys()];
    try {
      paths = this.#patterns.flatMap((pattern) => {
        const found = findFiles(pattern);
        if (found.length === 0) problems.add(`no file matches ${pattern}`);
        return found;
      });
    } catch (error) {
      problems.add(messageOf(error));
    }
    this.#files = new Map();
    for (const path of paths) {
      let file = before.get(path);
      try {
        const text = readText(path);
        if (text !== file?.text) file = { text, targets: parseFile(path, text) };
      } catch (error) {
        problems.add(messageOf(error));
      }
      if (file) this.#files.set(path, file);
    }
    for (const problem of problems) if (!this.#problems.has(problem)) report(problem);
    this.#problems = problems;
    return before.size !== this.#files.size ||
      [...this.#files].some(([path, file]) => before.get(path) !== file);
  }
}

function toText(_key: string, value: unknown): unknown {
  return value instanceof JsonNumber ? value.source : value;
}

function parseFile(path: string, text: string): LabelList[] {
  return parseTargets(path, text, /\.json$/i.test(path))
    .map((labels) => setLabel(labels, "__meta_filepath", path));
}

function parseTargets(path: string, text: string, isJson: boolean): LabelList[] {
  const origin = { name: path, folder: dirname(path) };
  let source: unknown = text;
  try {
    if (isJson) source = parse(text, { numbers: "source", reviver: toText });
  } catch (error) {
    throw new Error(`Cannot load ${path}: ${messageOf(error)}`);
  }
  return targetsOf(new Settings({ groups: toTree(source, path) }, ["groups"], origin), "groups");
}
