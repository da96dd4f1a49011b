/** The targets of `static_configs` and `file_sd_configs`. */
import { dirname } from "@std/path";
import { readText, Settings, toTree } from "../../../_internal/cli/yaml.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { JsonNumber, parse } from "../../../parser/json/mod.ts";
import { type LabelList, setLabel, toLabelList } from "../../series/internal.ts";
import { findFiles } from "./find_files.ts";

export const DISCOVERY_KEYS = "static_configs file_sd_configs";
export const ADDRESS = "__address__";
/** Files are polled, since watching misses mounted volumes and replaced links. */
const POLL_MS = 5000;

function targetsOf(settings: Settings, key: string): LabelList[] {
  return settings.children(key, "targets labels").flatMap((group) => {
    const labels = toLabelList(Object.fromEntries(group.pairs("labels")));
    return group.texts("targets").map((address) => setLabel(labels, ADDRESS, address));
  });
}

export class Discovery {
  /** How often `refresh()` is due. */
  readonly pollMs: number;
  readonly staticTargets: readonly LabelList[];
  readonly #patterns: readonly string[];
  #files = new Map<string, { text: string; targets: LabelList[] }>();
  #problems = new Set<string>();

  constructor(settings: Settings) {
    const configs = settings.children("file_sd_configs", "files refresh_interval");
    this.staticTargets = targetsOf(settings, "static_configs");
    this.#patterns = configs.flatMap((config) => {
      const paths = config.paths("files");
      if (paths.length > 0 && paths.every((path) => /\.(?:json|ya?ml)$/i.test(path))) return paths;
      return config.fail("files", "expected paths that end in .json, .yml or .yaml");
    });
    const intervalsMs = configs.map((it) => it.durationMs("refresh_interval") || POLL_MS);
    this.pollMs = configs.length === 0 ? Infinity : Math.min(POLL_MS, ...intervalsMs);
  }

  targets(): LabelList[] {
    return [...this.staticTargets, ...[...this.#files.values()].flatMap((file) => file.targets)];
  }

  /** Takes over the files that the discovery of an earlier configuration has read. */
  inherit(earlier: Discovery): void {
    this.#files = earlier.#files;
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
  const origin = { name: path, folder: dirname(path) };
  let source: unknown = text;
  try {
    if (/\.json$/i.test(path)) source = parse(text, { numbers: "source", reviver: toText });
  } catch (error) {
    throw new Error(`Cannot load ${path}: ${messageOf(error)}`);
  }
  return targetsOf(new Settings({ groups: toTree(source, path) }, "groups", origin), "groups")
    .map((labels) => setLabel(labels, "__meta_filepath", path));
}
