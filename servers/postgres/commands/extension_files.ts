// Extensions in SQL that are read from their own files (PostgreSQL 15, section 38.17).
import { readdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { throwIfDenial } from "../../../_internal/permissions.ts";
import type { Extension } from "../catalog/extensions.ts";
import { AllowedFile } from "../external/allowed_file.ts";
import type { ExternalContext } from "../external/context.ts";
import { SqlError } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import { decodeText } from "../syntax/lexer.ts";

const CONTROL_LINE = /^\s*(\w+)\s*=?\s*(?:'((?:[^']|'')*)'|([^\s#]+))/gm;

/** A script that installs a version, or with `from` updates another one to it. */
interface Step {
  file: string;
  from: string | undefined;
  to: string;
}

type UpdatePath = [source: string, target: string, path: string | null];

/** The names in a folder, which need not exist. */
function listFolder(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    throwIfDenial(error);
    return [];
  }
}

/** The files `NAME.control`, `NAME--VERSION.sql` and `NAME--FROM--TO.sql` in one of the readable folders. */
export class ExtensionFiles {
  #knownSteps: Step[] | undefined;

  private constructor(
    readonly backend: ExternalContext,
    readonly folder: string,
    readonly name: string,
  ) {}

  /** All extensions that have a control file, by name. */
  static list(backend: ExternalContext): Map<string, ExtensionFiles> {
    const found = new Map<string, ExtensionFiles>();
    for (const folder of backend.database.config.readableFolders.toReversed()) {
      for (const file of listFolder(folder)) {
        const name = /^((?:(?!--).)+)\.control$/.exec(file)?.[1];
        if (name) found.set(name, new ExtensionFiles(backend, folder, name));
      }
    }
    return found;
  }

  /** What the control file says. */
  describe(): Extension {
    const control = this.#readControl();
    const flag = (name: string, otherwise: string) => isOn(control.get(name) ?? otherwise, name);
    return {
      version: control.get("default_version") ?? "",
      comment: control.get("comment") ?? "",
      requires: control.get("requires")?.match(/[^\s,]+/g) ?? [],
      schema: control.get("schema"),
      isRelocatable: flag("relocatable", "false"),
      needsSuperuser: flag("superuser", "true") && !flag("trusted", "false"),
    };
  }

  /** The fewest scripts that lead to a version: from another one, or from nothing. */
  script(from: string | undefined, to: string): string {
    const path = this.#pathsFrom(from).get(to);
    if (path) {
      return path.map(({ file }) => this.#read(file).replace(/^\\echo.*/gm, "")).join("\n;\n");
    }
    throw new SqlError(
      "22023",
      from === undefined
        ? `extension "${this.name}" has no installation script nor update path for version "${to}"`
        : `extension "${this.name}" has no update path from version "${from}" to version "${to}"`,
    );
  }

  /** The versions that can be installed. */
  versions(): string[] {
    return [...this.#pathsFrom(undefined).keys()].filter((version) => version !== undefined);
  }

  /** For each pair of versions, the versions on the shortest way between them, if there is one. */
  updatePaths(): UpdatePath[] {
    const versions = new Set(this.#steps().flatMap(({ from, to }) => from ? [from, to] : [to]));
    return [...versions].flatMap((source) => {
      const paths = this.#pathsFrom(source);
      return [...versions].filter((target) => target !== source).map((target): UpdatePath => {
        const later = paths.get(target)?.map(({ to }) => to);
        return [source, target, later ? [source, ...later].join("--") : null];
      });
    });
  }

  #readControl(): Map<string, string> {
    return new Map(
      Array.from(
        this.#read(`${this.name}.control`).matchAll(CONTROL_LINE),
        ([, key, quoted, bare]) => [key!, bare ?? quoted!.replaceAll("''", "'")],
      ),
    );
  }

  /** Scripts beside the control file come first, so that one folder can hold all of an extension. */
  #steps(): Step[] {
    if (this.#knownSteps) return this.#knownSteps;

    const beside = this.#stepsIn(this.folder);
    const directory = beside.length === 0 && this.#readControl().get("directory");
    this.#knownSteps = directory ? this.#stepsIn(resolve(dirname(this.folder), directory)) : beside;
    return this.#knownSteps;
  }

  #stepsIn(folder: string): Step[] {
    return listFolder(folder).flatMap((file) => {
      const [name, ...versions] = file.endsWith(".sql") ? file.slice(0, -4).split("--") : [];
      const [from, to] = [versions.at(-2), versions.at(-1)];
      return name === this.name && to ? { file: join(folder, file), from, to } : [];
    });
  }

  /** The fewest steps to each version that can be reached. */
  #pathsFrom(start: string | undefined): Map<string | undefined, Step[]> {
    const paths = new Map<string | undefined, Step[]>([[start, []]]);
    for (const [version, path] of paths) {
      for (const step of this.#steps()) {
        if (step.from === version && !paths.has(step.to)) paths.set(step.to, [...path, step]);
      }
    }
    return paths;
  }

  #read(file: string): string {
    return decodeText(new AllowedFile(this.backend, resolve(this.folder, file)).read());
  }
}
