/**
 * The global types that the package's declarations use and `@types/node` lacks. The build imports
 * each into the declarations that name it. They are derived from the user's own globals, so they fit
 * Deno's, the DOM's and those of Node.js alike.
 */
export type * as Deno from "./deno_types.ts";

type Subtle = typeof crypto.subtle;

export type BodyInit = NonNullable<ConstructorParameters<typeof Response>[0]>;
export type HeadersInit = NonNullable<ConstructorParameters<typeof Headers>[0]>;
export type CryptoKey = Parameters<Subtle["sign"]>[1];
export type MessagePort = InstanceType<typeof MessageChannel>["port1"];
export type Worker = typeof globalThis extends { Worker: { prototype: infer Own } } ? Own : never;
export type JsonWebKey =
  & { [Name in "alg" | "crv" | "d" | "dp" | "dq" | "e" | "k" | "kty"]?: string }
  & { [Name in "n" | "p" | "q" | "qi" | "use" | "x" | "y"]?: string }
  & { ext?: boolean; key_ops?: string[]; oth?: { d?: string; r?: string; t?: string }[] };
