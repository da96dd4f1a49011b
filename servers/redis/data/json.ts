/** A JSON document as the value of a key. The code that reads and changes one is in `json/`, and loads on demand. */

/** A document that has been parsed. */
export interface JsonTree {
  /** Estimated bytes. */
  readonly bytes: number;
  /** The compact JSON text, as a byte string. */
  toString(): string;
}

/** A value of RedisJSON's type. It stays a text until a `JSON.*` command needs it, so any server can hold one. */
export class JsonValue {
  /** Tag. */
  readonly type = "ReJSON-RL";
  /** The bytes that the keyspace has counted for this value. */
  accounted = 0;

  /** @param content A JSON text as a byte string, or its tree. */
  constructor(public content: string | JsonTree) {}

  /** Estimated bytes. */
  get bytes(): number {
    return 48 + (typeof this.content === "string" ? this.content.length : this.content.bytes);
  }

  /** A deep copy. */
  clone(): JsonValue {
    return new JsonValue(this.toString());
  }

  /** The JSON text, as a byte string. */
  toString(): string {
    return this.content.toString();
  }
}
