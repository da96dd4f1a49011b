/** The paths and addresses of a configuration that was written for a container, as they are on this machine. */
import { dirname, join, posix, relative, resolve, sep } from "node:path";
import { globToRegExp } from "@std/path";
import { isPattern } from "./find_files.ts";

type Table = Readonly<Record<string, string>>;

function partsOf(path: string): string[] {
  return path.split("/").filter(Boolean);
}

function matches(pattern: string, name: string): boolean {
  return pattern === name ||
    isPattern(pattern) && globToRegExp(pattern, { extended: false }).test(name);
}

/** A container's view of files and of other services. */
export class ContainerView {
  /** The deepest first. Without any, paths are those of this machine. */
  readonly #mounts: readonly { readonly parts: string[]; readonly path: string }[] | undefined;
  readonly #addresses: ReadonlyMap<string, string>;

  /**
   * @param tables `mounts` has this machine's paths by those of the container. `addresses` has the `host:port` to
   * dial by the one that is written.
   */
  constructor(
    { mounts, addresses = {} }: { mounts?: Table | undefined; addresses?: Table | undefined },
  ) {
    this.#mounts = mounts && Object.entries(mounts)
      .map(([target, path]) => ({ parts: partsOf(target), path: resolve(path) }))
      .sort((a, b) => b.parts.length - a.parts.length);
    this.#addresses = new Map(
      Object.entries(addresses).map(([from, to]) => [from.toLowerCase(), to]),
    );
  }

  /** Returns the container's folder of a file on this machine, which is where its relative paths start. */
  folderOf(file: string): string {
    const path = resolve(file);
    if (this.#mounts === undefined) return dirname(path);
    const mount = this.#mounts.find((mount) => mount.path === path) ??
      this.#mounts.find((mount) => path.startsWith(mount.path + sep));
    const below = mount ? relative(mount.path, path).split(sep) : [];
    return posix.dirname(posix.join("/", ...mount?.parts ?? [], ...below));
  }

  /**
   * Returns this machine's path for one of the container. A pattern gives one for each mount that may have a match.
   *
   * @throws {Error} For a path that no mount provides.
   */
  locate(folder: string, written: string): string[] {
    if (this.#mounts === undefined) return [resolve(folder, written)];
    const target = posix.resolve(folder, written);
    const wanted = partsOf(target);
    const found: string[] = [];
    for (const { parts, path } of this.#mounts) {
      if (!parts.every((part, index) => matches(wanted[index] ?? "", part))) continue;
      found.push(join(path, ...wanted.slice(parts.length)));
      // This one hides all that the mounts above it have there.
      if (parts.every((part, index) => part === wanted[index])) return found;
    }
    if (!isPattern(target)) throw new Error(`nothing is mounted at ${target}`);
    return found;
  }

  /** Returns the `host:port` to dial in the place of one that is written, if that is another. */
  addressFor(written: string): string | undefined {
    return this.#addresses.get(written.toLowerCase());
  }

  /** Returns the URL to request in the place of one that is written. */
  urlFor(url: URL): URL {
    const port = url.port || (url.protocol === "https:" ? 443 : 80);
    const host = this.addressFor(`${url.hostname}:${port}`);
    return host === undefined ? url : Object.assign(new URL(url), { host });
  }
}
