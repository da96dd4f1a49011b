import { checkOptions } from "../../_internal/options.ts";
import type { FileDescriptorProto } from "./descriptor.ts";
import { ProtobufError } from "./error.ts";
import { EnumType, type FieldType, MessageType, ProtoFile, ServiceType } from "./types.ts";

/** Anything that has a full name in a {@linkcode ProtoRegistry}. */
export type ProtoSymbol = MessageType | EnumType | ServiceType | FieldType;

/** Options of a {@linkcode ProtoRegistry}. */
export interface ProtoRegistryOptions {
  /**
   * Properties of messages are named as in the file (`user_id`) and not in camel case (`userId`).
   *
   * @default {false}
   */
  keepCase?: boolean;
  /** Where names are looked up that this registry does not have. */
  parent?: ProtoRegistry;
}

/** The files, messages, enums, services and extensions that know each other. */
export class ProtoRegistry {
  /** Whether properties are named as in the file. */
  readonly keepCase: boolean;
  readonly #parent: ProtoRegistry | undefined;
  readonly #files = new Map<string, ProtoFile>();
  readonly #symbols = new Map<string, ProtoSymbol>();
  readonly #extensions = new Map<string, Map<number, FieldType>>();

  /** Makes an empty registry. */
  constructor(options: ProtoRegistryOptions = {}) {
    options = checkOptions("ProtoRegistry", options, { keepCase: "boolean", parent: "object" });
    this.keepCase = options.keepCase ?? options.parent?.keepCase ?? false;
    this.#parent = options.parent;
  }

  /** The files, in the order they were added. */
  get files(): IterableIterator<ProtoFile> {
    return this.#files.values();
  }

  /**
   * Adds a file whose type names are full ones, as `protoc` and server reflection give them. A file that is there already is returned
   * as it is.
   *
   * @throws {ProtobufError} With the code `invalid_descriptor` if an import is missing or a name is taken.
   */
  addFile(proto: FileDescriptorProto): ProtoFile {
    const known = this.file(proto.name ?? "");
    if (known !== undefined) return known;
    for (const path of proto.dependency) {
      if (this.file(path) === undefined) {
        throw new ProtobufError(
          "invalid_descriptor",
          `Cannot add ${proto.name}: it imports ${path}, which is not there`,
        );
      }
    }
    const file = new ProtoFile(this, proto);
    const symbols: ProtoSymbol[] = [...file.enums, ...file.services, ...file.extensions];
    const pending: MessageType[] = [...file.messages];
    for (let message = pending.pop(); message !== undefined; message = pending.pop()) {
      symbols.push(message, ...message.enums, ...message.extensions);
      pending.push(...message.messages);
    }
    for (const symbol of symbols) {
      const other = this.find(symbol.fullName);
      if (other !== undefined) {
        throw new ProtobufError(
          "invalid_descriptor",
          `Cannot add ${file.name}: ${symbol.fullName} is defined in ${other.file.name}`,
        );
      }
    }
    for (const symbol of symbols) {
      this.#symbols.set(symbol.fullName, symbol);
      if (symbol.kind !== "field") continue;
      const extendee = symbol.proto.extendee!.replace(/^\./, "");
      const numbers = this.#extensions.get(extendee) ?? new Map<number, FieldType>();
      this.#extensions.set(extendee, numbers.set(symbol.number, symbol));
    }
    this.#files.set(file.name, file);
    return file;
  }

  /** A file by the path that it is imported by. */
  file(name: string): ProtoFile | undefined {
    return this.#files.get(name) ?? this.#parent?.file(name);
  }

  /** Whatever has this full name; a dot in front does not matter. */
  find(name: string): ProtoSymbol | undefined {
    const bare = name.startsWith(".") ? name.slice(1) : name;
    return this.#symbols.get(bare) ?? this.#parent?.find(bare);
  }

  /**
   * A message type by its full name.
   *
   * @throws {ProtobufError} With the code `not_found`.
   */
  message(name: string): MessageType {
    const symbol = this.find(name);
    if (symbol instanceof MessageType) return symbol;
    throw notFound("message", name);
  }

  /**
   * An enum by its full name.
   *
   * @throws {ProtobufError} With the code `not_found`.
   */
  enum(name: string): EnumType {
    const symbol = this.find(name);
    if (symbol instanceof EnumType) return symbol;
    throw notFound("enum", name);
  }

  /**
   * A service by its full name.
   *
   * @throws {ProtobufError} With the code `not_found`.
   */
  service(name: string): ServiceType {
    const symbol = this.find(name);
    if (symbol instanceof ServiceType) return symbol;
    throw notFound("service", name);
  }

  /** The extension of a message that has this number. */
  extensionOf(message: string, number: number): FieldType | undefined {
    return this.#extensions.get(message)?.get(number) ??
      this.#parent?.extensionOf(message, number);
  }

  /** All extensions of a message. */
  extensionsOf(message: string): FieldType[] {
    return [
      ...this.#extensions.get(message)?.values() ?? [],
      ...this.#parent?.extensionsOf(message) ?? [],
    ];
  }
}

function notFound(kind: string, name: string): ProtobufError {
  return new ProtobufError("not_found", `There is no ${kind} ${name.replace(/^\./, "")}`);
}
