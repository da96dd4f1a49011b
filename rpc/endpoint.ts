/**
 * A place where a service runs.
 *
 * @category Balancing and discovery
 */
export interface Endpoint {
  /** What a client connects to, such as `tcp://10.0.0.5:4000`. */
  readonly url: string;
  /** Its share of the calls, relative to the other endpoints. @default {1} */
  readonly weight?: number;
  /** Its location, such as a rack or a data centre. */
  readonly zone?: string;
  /** The version that runs there. */
  readonly version?: string;
  /** Other properties, for your own use. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/**
 * Finds out where a service runs. There are resolvers for the registry, DNS, files and lists.
 * Implement this interface for any other source.
 *
 * @category Balancing and discovery
 */
export interface Resolver {
  /** Returns the current endpoints. It is called again when a connection drops. */
  resolve(signal: AbortSignal): Promise<readonly Endpoint[]>;
  /** Gives the endpoints each time they change, until the signal aborts. Without it, `resolve` is asked every `refreshMs`. */
  watch?(signal: AbortSignal): AsyncIterable<readonly Endpoint[]>;
}

/**
 * Checks the description of an endpoint that came from outside.
 *
 * @throws {TypeError} That names what is wrong.
 */
export function checkEndpoint(value: unknown): Endpoint {
  if (typeof value === "string") return checkEndpoint({ url: value });
  if (typeof value !== "object" || value === null) throw new TypeError("An endpoint is an object");
  const { url, weight, zone, version, metadata } = value as Record<string, unknown>;
  if (typeof url !== "string" || url === "" || url.length > 2_048) {
    throw new TypeError("An endpoint has a url");
  }
  if (weight !== undefined && !(typeof weight === "number" && weight >= 0 && weight < Infinity)) {
    throw new TypeError(`The weight of ${url} is not a number from 0 on`);
  }
  for (const [name, text] of Object.entries({ zone, version })) {
    if (text !== undefined && typeof text !== "string") {
      throw new TypeError(`The ${name} of ${url} is not a text`);
    }
  }
  const isMap = metadata === undefined ||
    (typeof metadata === "object" && metadata !== null &&
      Object.values(metadata).every((text) => typeof text === "string"));
  if (!isMap) throw new TypeError(`The metadata of ${url} is not a map of texts`);
  return {
    url,
    ...weight === undefined ? {} : { weight: weight as number },
    ...zone === undefined ? {} : { zone: zone as string },
    ...version === undefined ? {} : { version: version as string },
    ...metadata === undefined ? {} : { metadata: metadata as Record<string, string> },
  };
}
