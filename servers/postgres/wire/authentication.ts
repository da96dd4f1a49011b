// The methods by which a client proves who it is (PostgreSQL 15, chapter 21).
import { createHash, randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { isSameSecret } from "../../../_internal/net/secret.ts";
import { LOCAL_SECRET_PARAMETER } from "../../common/postgres_settings.ts";
import type { TlsAcceptor } from "../../../_internal/net/tls_acceptor.ts";
import { certificateHash } from "../../../orm/internal.ts";
import type { Cluster } from "../session/cluster.ts";
import { findRole } from "../session/login.ts";
import { SqlError } from "../sql_error.ts";
import type { Channel } from "./channel.ts";
import type { LoginAttempt, Method, Rule } from "./hba.ts";
import { challenge, ScramVerifier } from "./scram.ts";

const CLEARTEXT = 3, MD5 = 5;

export interface LoginPolicy {
  rules: readonly Rule[];
  /** The password of the first role, until it has one of its own. */
  verifier: ScramVerifier;
  /** A second password, which is right for every role. */
  localSecret?: string | undefined;
  tls: TlsAcceptor | undefined;
  /** The same for direct handshakes. Only it refuses clients that offer other protocols by ALPN. */
  readonly directTls?: TlsAcceptor | undefined;
  addresses: LoginAttempt["addresses"];
  /** The client's own socket, if a relay in this process stands between it and the server. */
  socket?: Socket;
  /** Whether that relay has seen the client pass the rules before. */
  isAuthenticated?: boolean;
  /** The roles and databases that are created when a client first asks for them. */
  declared?: {
    readonly roles: readonly string[];
    readonly databases: readonly string[];
    createRole(name: string): Promise<void>;
  } | undefined;
  /** The hint of the error for any other role that does not exist. */
  roleHint?: string | undefined;
}

/** A string is an MD5 hash. */
type Secret = ScramVerifier | string;

function md5(text: string, salt: string | Uint8Array): string {
  return `md5${createHash("md5").update(text).update(salt).digest("hex")}`;
}

function ruleFor(rules: readonly Rule[], attempt: LoginAttempt): Rule {
  const rule = rules.find(({ matches }) => matches(attempt));
  if (rule && rule.method !== "reject") return rule;
  const { addresses, user, database, encrypted } = attempt;
  const reason = rule ? "pg_hba.conf rejects connection" : "no pg_hba.conf entry";
  const client = `host "${addresses?.remote ?? "[local]"}", user "${user}", database "${database}"`;
  throw new SqlError("28000", `${reason} for ${client}, ${encrypted ? "SSL" : "no"} encryption`);
}

function secretOf(
  cluster: Cluster,
  policy: LoginPolicy,
  user: string,
  method: Method,
): Secret | undefined {
  const role = findRole(cluster.first, user);
  if (!role || (role.validUntil ?? Infinity) < cluster.config.clock.now()) return undefined;
  if (role.password === undefined) {
    return user === cluster.config.user ? policy.verifier : undefined;
  }
  const isMd5 = method !== "scram-sha-256" && role.password.startsWith("md5");
  return isMd5 ? role.password : ScramVerifier.parse(role.password);
}

async function verifyCleartext(
  channel: Channel,
  secret: Secret,
  user: string,
  alternative: string | undefined,
): Promise<boolean> {
  const password = (await challenge(channel, CLEARTEXT)).string();
  if (alternative !== undefined && isSameSecret(password, alternative)) return true;
  return typeof secret === "string"
    ? isSameSecret(md5(password, user), secret)
    : secret.matches(password);
}

async function verifyMd5(channel: Channel, hashes: readonly string[]): Promise<boolean> {
  const salt = randomBytes(4);
  const response = (await challenge(channel, MD5, salt)).string();
  return hashes.some((hash) => isSameSecret(response, md5(hash.slice(3), salt)));
}

/** Removes the startup parameter with which a program beside the server passes all rules, and returns whether it is right. */
export function takeLocalSecret(
  parameters: Map<string, string>,
  localSecret: string | undefined,
): boolean {
  const given = parameters.get(LOCAL_SECRET_PARAMETER);
  parameters.delete(LOCAL_SECRET_PARAMETER);
  return given !== undefined && localSecret !== undefined && isSameSecret(given, localSecret);
}

/** Throws unless the client satisfies the first rule that matches it. */
export async function authenticate(
  channel: Channel,
  cluster: Cluster,
  policy: LoginPolicy,
  user: string,
  database: string,
): Promise<void> {
  const socket = (policy.socket ?? channel.stream) as TLSSocket;
  const encrypted = socket.encrypted === true;
  const { method, clientCertificate } = ruleFor(policy.rules, {
    user,
    database,
    encrypted,
    addresses: policy.addresses,
  });
  if (clientCertificate !== undefined && !socket.authorized) {
    throw new SqlError("28000", "connection requires a valid client certificate");
  }
  const needsName = method === "cert" || clientCertificate === "verify-full";
  if (needsName && !(socket.authorized && socket.getPeerCertificate().subject?.CN === user)) {
    throw new SqlError("28000", `certificate authentication failed for user "${user}"`);
  }
  if (method === "trust" || method === "cert") return;

  const secret = secretOf(cluster, policy, user, method) ?? ScramVerifier.decoy(user);
  const { localSecret } = policy;
  const isRight = method === "password"
    ? await verifyCleartext(channel, secret, user, localSecret)
    : typeof secret === "string"
    ? await verifyMd5(channel, localSecret ? [secret, md5(localSecret, user)] : [secret])
    : await secret.verify(
      channel,
      encrypted ? certificateHash(policy.tls!.certificate.raw) : undefined,
      localSecret,
    );
  if (!isRight) throw new SqlError("28P01", `password authentication failed for user "${user}"`);
}
