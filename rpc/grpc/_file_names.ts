import { freeFileName } from "../protobuf/internal.ts";
import { type ProtoFile, type ProtoRegistry, wellKnownTypes } from "../protobuf/mod.ts";

/** The names under which reflection shows files. Clients know a file by its name, but files of different registries may share one. */
export class FileNames {
  readonly #names = new Map<ProtoFile, string>();
  readonly #files = new Map<string, ProtoFile>();
  /** The names by descriptor, since several registries may have loaded the same file. */
  readonly #byContent = new Map<string, string>();

  /** Names the files of a registry, unless they have names. */
  add(registry: ProtoRegistry): void {
    for (const file of registry.files) this.#nameOf(file);
  }

  /** The file that has been given this name. */
  file(name: string): ProtoFile | undefined {
    return this.#files.get(name);
  }

  /** The descriptor of a file, with these names for itself and its imports. */
  encode(file: ProtoFile): Uint8Array {
    return this.#encode(file, this.#nameOf(file));
  }

  #encode({ proto, registry }: ProtoFile, name: string): Uint8Array {
    const rename = (path: string) => {
      const imported = registry.file(path);
      return imported === undefined ? path : this.#nameOf(imported);
    };
    return wellKnownTypes().message("google.protobuf.FileDescriptorProto").encode({
      ...proto,
      name,
      dependency: proto.dependency.map(rename),
      optionDependency: proto.optionDependency?.map(rename),
    });
  }

  #nameOf(file: ProtoFile): string {
    let name = this.#names.get(file);
    if (name !== undefined) return name;
    const content = this.#encode(file, "").toBase64();
    name = this.#byContent.get(content);
    if (name === undefined) {
      const location = `${file.package.replaceAll(".", "/")}/${file.name}`;
      name = freeFileName(file.name, (each) => this.#files.has(each), location);
      this.#files.set(name, file);
      this.#byContent.set(content, name);
    }
    this.#names.set(file, name);
    return name;
  }
}
