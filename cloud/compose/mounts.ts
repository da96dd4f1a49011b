/** The file system of a container, as far as its volumes, configs and secrets make it. */
import { Buffer } from "node:buffer";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, extname, isAbsolute, join, posix, relative, sep } from "node:path";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import type { Mount, Storage } from "../host/container_spec.ts";
import type { Field } from "./field.ts";
import { isFolder, isInside } from "./files.ts";
import { withBases } from "./project.ts";
import { declared, hostPath, readMount } from "./values.ts";

/** A volume, a config or a secret. */
interface Mounted {
  readonly field: Field;
  readonly target: string;
  /** Its path on this machine. */
  readonly path?: string;
  /** Its text, if the file has that in place of a path. */
  readonly content?: () => string;
  readonly storage?: Storage;
  readonly isReadOnly?: boolean;
}

/** The longest chain of `volumes_from`. */
const MAX_DEPTH = 16;

/**
 * Returns a path from the project's folder, so that it holds when the project moves. One outside the folder
 * stays absolute, unless the file has `written` it as a relative one.
 */
export function projectPath(file: Field, path: string, written = path): string {
  const { folder } = file.files;
  const isRelative = isInside(folder, path) || !isAbsolute(written) && !written.startsWith("~");
  return isRelative ? relative(folder, path).replaceAll(sep, "/") || "." : path;
}

/** Returns the name of an entry of the file's `volumes`, and who owns it. */
export function readVolume(volume: Field): Pick<Storage, "name" | "isGlobal" | "isExternal"> {
  const external = volume.get("external");
  const isExternal = external.isMapping || external.isSet && external.boolean();
  const name = [volume.get("name"), external.get("name")].find(({ isSet }) => isSet)?.text();
  if (isExternal) return { name: name ?? volume.key, isGlobal: true, isExternal };
  return name === undefined ? { name: volume.key } : { name, isGlobal: true };
}

function readItem(field: Field, service: Field, file: Field): Mounted {
  const mount = readMount(field);
  const target = posix.resolve("/", mount.target);
  const bind = (written: string, path: string, subpath: string): Storage => {
    return { type: "bind", name: projectPath(file, path, written), subpath, path };
  };

  if (!mount.source) {
    const type = mount.type === "tmpfs" ? "tmpfs" : "anonymous";
    return { field, target, storage: { type, name: service.key, subpath: "" } };
  }
  if (mount.type === "bind") {
    const path = hostPath(field, mount.source);
    const isReadOnly = mount.mode.split(",").includes("ro");
    return { field, target, path, isReadOnly, storage: bind(mount.source, path, "") };
  }
  if (mount.type !== "volume") return { field, target };

  const volume = declared(file.get("volumes"), mount.source, field);
  const subpath = field.get("volume").get("subpath").optional((one) => one.text()) ?? "";
  const option = (name: string) => volume.get("driver_opts").get(name).optional((it) => it.text());
  const device = option("device");
  if (option("type") === "tmpfs") {
    return { field, target, storage: { type: "tmpfs", name: service.key, subpath } };
  }
  // Such a volume is a name for a folder, whose files outlive it.
  if (device !== undefined && /\br?bind\b/.test(option("o") ?? "")) {
    const path = hostPath(volume, device);
    return { field, target, path: join(path, subpath), storage: bind(device, path, subpath) };
  }
  return { field, target, storage: { type: "volume", ...readVolume(volume), subpath } };
}

function readVolumes(service: Field, file: Field, depth = 0): Mounted[] {
  const services = file.get("services");
  const inherited = service.get("volumes_from").items().flatMap((field) => {
    const [name = ""] = field.text().split(":");
    if (name === "container") field.fail("the volumes of a container are not here", "unsupported");
    if (depth > MAX_DEPTH) field.fail("the services take each other's volumes in a circle");
    return readVolumes(withBases(declared(services, name, field), services), file, depth + 1);
  });
  const own = service.get("volumes").items().map((field) => readItem(field, service, file));
  const inMemory = service.get("tmpfs").oneOrMore().map((field): Mounted => ({
    field,
    target: posix.resolve("/", field.text().split(":")[0]!),
    storage: { type: "tmpfs", name: service.key, subpath: "" },
  }));
  return [...inherited, ...own, ...inMemory];
}

/** Returns a service's `configs` or `secrets`, which are in `folder` unless they say where. */
function readFiles(list: Field, file: Field, folder: string): Mounted[] {
  return list.items().map((field) => {
    const source = (field.isMapping ? field.get("source") : field).text();
    const name = field.get("target").optional((one) => one.text()) ?? source;
    const target = posix.resolve(folder, name);
    const origin = declared(file.get(list.key), source, field);
    const path = origin.get("file").optional((one) => hostPath(one, one.text()));
    if (path !== undefined) return { field, target, path, isReadOnly: true };

    const content = (): string => {
      const variable = origin.get("environment");
      if (!variable.isSet) return origin.get("content").text();
      return variable.scope.get(variable.text()) ?? variable.fail(`${variable.text()} is not set`);
    };
    return { field, target, content, isReadOnly: true };
  });
}

function contains(folder: string, path: string): boolean {
  return folder === "/" || `${path}/`.startsWith(`${folder}/`);
}

/** The mounts of a service. It remembers which have been read, so that it can name the others. */
export class Mounts {
  /** The deepest first, since it hides what the others have at its place. */
  #all: readonly Mounted[];
  readonly #used = new Set<Mounted>();
  readonly #service: Field;
  readonly #scratch: string;

  /** @param scratch A folder for files whose text is in the Compose file. */
  constructor(service: Field, file: Field, scratch: string) {
    const all = [
      ...readVolumes(service, file),
      ...readFiles(service.get("configs"), file, "/"),
      ...readFiles(service.get("secrets"), file, "/run/secrets"),
    ];
    // Of two at one place, the later file's counts.
    const byTarget = new Map(all.map((mount) => [mount.target, mount]));
    this.#all = [...byTarget.values()].sort((a, b) => b.target.length - a.target.length);
    this.#service = service;
    this.#scratch = scratch;
  }

  #holderOf(target: string): Mounted | undefined {
    return this.#all.find((mount) => contains(mount.target, target));
  }

  /**
   * Returns the storage of the mount that contains a data path.
   *
   * @param others Paths where the data may be instead. One counts if only its mount would keep the data.
   */
  storageAt(path: string, others: readonly string[] = []): Storage {
    const [real, ...possible] = [path, ...others].map((target) => {
      const mount = this.#holderOf(target);
      if (mount?.storage === undefined) return undefined;
      const below = posix.join(mount.storage.subpath, posix.relative(mount.target, target));
      return { mount, storage: { ...mount.storage, subpath: below === "." ? "" : below } };
    });
    const lasting = [real, ...possible].find((one) => /volume|bind/.test(one?.storage.type ?? ""));
    const chosen = real?.storage.type === "tmpfs" ? real : lasting ?? real;
    if (chosen === undefined) return { type: "anonymous", name: this.#service.key, subpath: "" };
    this.#used.add(chosen.mount);
    return chosen.storage;
  }

  /** Returns the targets of the volumes, and of the binds that are not files. */
  folders(): string[] {
    const isFile = (path?: string) => path !== undefined && existsSync(path) && !isFolder(path);
    return this.#all.filter(({ storage, path }) => storage && !isFile(path))
      .map(({ target }) => target);
  }

  /** Returns this machine's path for a file or a folder of the container, if a mount provides it. */
  find(target: string): string | undefined {
    const mount = this.#holderOf(target);
    if (mount === undefined || !(mount.path ?? mount.content)) return undefined;
    if (mount.target === target) return this.#fileOf(mount);
    if (mount.path === undefined) return undefined;

    const path = join(mount.path, posix.relative(mount.target, target));
    if (!existsSync(path)) return undefined;
    this.#used.add(mount);
    return path;
  }

  /** Returns the names in a folder of the container, as far as mounts provide them, in no order. */
  namesIn(folder: string): string[] {
    const names = new Set<string>();
    const holder = this.#holderOf(folder);
    const path = holder?.path && join(holder.path, posix.relative(holder.target, folder));
    // Docker would create a missing folder, empty.
    if (path && existsSync(path)) {
      this.#used.add(holder);
      if (!isFolder(path)) holder.field.fail(`${folder} must be a folder`);
      for (const name of readdirSync(path)) names.add(name);
    }
    for (const { target, path, content } of this.#all) {
      if (target === folder || !contains(folder, target) || !(path ?? content)) continue;
      names.add(posix.relative(folder, target).split("/")[0]!);
    }
    return [...names];
  }

  /** Returns the container's paths of the files in a folder, but for hidden ones, in the order of their names. */
  filesIn(folder: string, compare?: (a: string, b: string) => number): string[] {
    const names = this.namesIn(folder).filter((name) => !name.startsWith(".")).sort(compare);
    return names.map((name) => posix.join(folder, name)).filter((target) => {
      const path = this.find(target);
      return path !== undefined && !isFolder(path);
    });
  }

  /** The extension tells what a file is, so one that the mount renames is copied. */
  #fileOf(mount: Mounted): string {
    const { field, target, path, content } = mount;
    this.#used.add(mount);
    if (path !== undefined) {
      if (!existsSync(path)) field.fail(`there is no file "${relative(".", path)}"`, "not_found");
      const [actual, given] = [path, target].map((one) => extname(one).replace("yaml", "yml"));
      if (actual === given || statSync(path).isDirectory()) return path;
    }
    return this.write(target, content?.() ?? readFileSync(path!));
  }

  /** Writes a file that stands for one of the container, and returns its path on this machine. */
  write(target: string, content: string | Uint8Array): string {
    const path = join(this.#scratch, posix.resolve("/", target));
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    // Another command's server may be reading it.
    const isCurrent = existsSync(path) && readFileSync(path).equals(Buffer.from(content));
    if (!isCurrent) replaceSharedContents(path, content);
    return path;
  }

  /** Adds a file that the container's command writes before it starts the server. */
  add(target: string, text: string): void {
    const mount = { field: this.#service, target, content: () => text };
    const others = this.#all.filter((other) => other.target !== target);
    this.#all = [...others, mount].sort((a, b) => b.target.length - a.target.length);
  }

  /** Whether a file is mounted by itself, rather than in a folder. */
  has(target: string): boolean {
    return this.#all.some((mount) => mount.target === target);
  }

  /** Returns this machine's paths by the container's, for a server that reads files where it pleases. */
  forServer(): Record<string, string> {
    for (const mount of this.#all) if (mount.path ?? mount.content) this.#used.add(mount);
    return Object.fromEntries(this.onThisMachine().map(({ target, path }) => [target, path]));
  }

  /** Returns the mounts that have a path on this machine, the deepest first. */
  onThisMachine(): Mount[] {
    return this.#all.flatMap(({ target, path, content, isReadOnly }) => {
      const found = path ?? (content && this.write(target, content()));
      return found === undefined ? [] : [{ target, path: found, ...isReadOnly && { isReadOnly } }];
    });
  }

  /** Returns the targets of the mounts that nothing has read. */
  unused(): string[] {
    return this.#all.filter((mount) => !this.#used.has(mount)).map(({ target }) => target);
  }
}
