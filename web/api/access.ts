import { Buffer } from "node:buffer";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { BASIC_CHALLENGE, readAuthorization, Secrets } from "../../_internal/net/secret.ts";
import { type Arrival, SiteGuard, type SiteGuardOptions } from "../../_internal/net/site_guard.ts";
import type { OptionRules } from "../../_internal/options.ts";
import { Failure } from "./failure.ts";

/** The options by which every API is told whom to serve. */
interface AccessOptions {
  readonly password?: string | undefined;
  readonly token?: string | undefined;
  readonly externalUrl?: string | undefined;
  readonly allowedOrigins?: readonly string[] | undefined;
}

/** The rules of those options. The secrets also belong among a policy's `guards`. */
export const ACCESS_RULES: OptionRules<AccessOptions> = {
  password: "secret",
  token: "secret",
  externalUrl: "string",
  allowedOrigins: "strings",
};

const NAME_ADVICE = "use its IP address, or set externalUrl, a password or a token";
const PREFLIGHT = {
  "access-control-allow-methods": "GET, HEAD, POST, PUT, DELETE",
  "access-control-allow-headers": "authorization, content-encoding, content-type, last-event-id, *",
};

/** @throws {TypeError} If the text is not an `http:` or `https:` URL. */
export function parseHttpUrl(option: string, text: string): URL {
  const url = URL.parse(text);
  if (url && /^https?:$/.test(url.protocol)) return url;
  throw new TypeError(`Cannot use "${option}": it takes URLs such as https://data.example.com`);
}

/** Decides which requests an API serves: by their secret, their origin and the name that they use. */
export class Access {
  readonly #secrets: Secrets;
  readonly #guard: SiteGuard;

  /** @throws {TypeError} If a URL among the options is malformed. */
  constructor(options: AccessOptions, site: SiteGuardOptions = {}) {
    const { password, token, externalUrl, allowedOrigins = [] } = options;
    const origins = allowedOrigins.map((origin) => parseHttpUrl("allowedOrigins", origin));
    if (externalUrl !== undefined) origins.push(parseHttpUrl("externalUrl", externalUrl));
    refuseLiteralSecrets("the server", { password, token });
    this.#secrets = new Secrets(password, token);
    this.#guard = new SiteGuard({ ...site, origins, hasSecret: this.#secrets.isRequired });
  }

  /**
   * Refuses pages of other sites, does CORS for the allowed ones, and otherwise calls `answer`. That
   * checks the secret, since only it knows which paths need none.
   *
   * @param describe Writes the response to whatever was thrown.
   */
  async respond(
    request: Request,
    arrival: Arrival | undefined,
    answer: () => Response | Promise<Response>,
    describe: (error: unknown) => Response,
  ): Promise<Response> {
    const origin = this.#guard.allowedOrigin(request);
    let response: Response;
    try {
      this.#checkSite(request, arrival);
      response = origin !== undefined && request.method === "OPTIONS"
        ? new Response(null, { status: 204, headers: PREFLIGHT })
        : await answer();
    } catch (error) {
      response = describe(error);
    }
    if (origin !== undefined && response.status !== 101) {
      response.headers.set("access-control-allow-origin", origin);
      response.headers.append("vary", "origin");
    }
    return response;
  }

  #checkSite(request: Request, arrival: Arrival | undefined): void {
    const refusal = this.#guard.check(request, arrival);
    if (refusal === undefined) return;
    const { status, reason } = refusal;
    throw new Failure(status, "forbidden", status === 421 ? `${reason}: ${NAME_ADVICE}` : reason);
  }

  /**
   * Takes either secret by Basic authentication with any user, as a bearer token, or as an `ApiKey`.
   *
   * @throws {Failure} 401, if there is a secret and the request lacks it.
   */
  checkSecret(request: Request): void {
    if (!this.#secrets.isRequired) return;
    const field = request.headers.get("authorization");
    if (this.#secrets.authenticate(field) !== undefined || this.#hasApiKey(field)) return;
    throw new Failure(401, "unauthorized", "the password or token is missing or wrong", {
      "www-authenticate": BASIC_CHALLENGE,
    });
  }

  /** Elasticsearch's clients send a key as it is, or as they send a password: behind an id, in Base64. */
  #hasApiKey(field: string | null): boolean {
    const given = readAuthorization(field);
    if (given?.scheme !== "apikey") return false;
    const [, key] = /^[^:]*:(.*)$/.exec(Buffer.from(given.secret, "base64").toString()) ?? [];
    return this.#secrets.has(given.secret) || (key !== undefined && this.#secrets.has(key));
  }
}
