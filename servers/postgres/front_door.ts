/** An engine's clients, for a caller that listens itself. The types hide the engine's own, as in `sealed_images.ts`. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type Activity, activityOf } from "../common/activity.ts";
import { checkServerTls } from "../../_internal/net/server_tls.ts";
import { systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { clusters, type Engine } from "./engine.ts";
import type { EngineServerOptions } from "./engine_server.ts";
import { checkLimit, POLICY } from "./options.ts";
import { DEFAULT_ENGINE_SERVER_LIMITS } from "./server_limits.ts";
import { acceptTls, FIRST_WITH_DIRECT_TLS } from "./wire/direct_tls.ts";
import { LocalSocket } from "./wire/local_socket.ts";
import { policyOf, Reception } from "./wire/reception.ts";

/** Who may log in, and how many. */
export interface AdmissionOptions
  extends Pick<EngineServerOptions, "localSecret" | "tls" | "log" | "serverLog"> {
  readonly password: string;
  readonly hba: string;
  /** The most clients that may be logged in. */
  readonly maxConnections?: number;
  /** The superusers and databases that are created when a client first asks for them. */
  readonly declared?: { readonly roles: readonly string[]; readonly databases: readonly string[] };
  /** The hint of the error for any other role that does not exist. */
  readonly roleHint?: string;
  /** Hears the message of each error with SQLSTATE 0A000 that a client is sent. */
  readonly onRefusal?: (message: string) => void;
}

/** The clients of one engine. */
export interface FrontDoor {
  readonly activity: Activity;
  /** Whether its version lets a client begin a handshake without asking. */
  readonly takesDirectTls: boolean;
  /** Returns the number of clients that are logged in. */
  connections(): number;
  accept(socket: Socket): void;
  /**
   * Takes a client through a relay, which has seen to TLS. Each chunk that the relay is sent has only whole
   * messages, and is never changed afterwards.
   */
  acceptRelayed(relay: Duplex, socket: Socket, isAuthenticated: boolean): void;
  /** Like `Engine.socket()`, for a client that has to log in. */
  socket(): Duplex;
  close(): Promise<void>;
}

/** The rules of an `EngineServer`, which any number of engines can share. */
export interface SharedAdmission {
  /** Present with a certificate: it runs the server's side of a handshake. */
  readonly secure: ((socket: Socket, isDirect: boolean) => Promise<Socket>) | undefined;
  doorOf(engine: Engine): FrontDoor;
}

async function createRole(engine: Engine, name: string): Promise<void> {
  await using session = engine.session();
  await session.query(`CREATE ROLE "${name.replaceAll('"', '""')}" SUPERUSER LOGIN`)
    .catch((error) => {
      // Another client may have been first.
      if (error.code !== "42710" && error.code !== "23505") throw error;
    });
}

/** @throws {Error} If a rule, the limit or the certificate is unusable. */
export function prepareAdmission(options: AdmissionOptions): SharedAdmission {
  const { maxConnections, declared, roleHint, log, serverLog, onRefusal } = options;
  const tls = options.tls && checkServerTls("the setting tls", options.tls, POLICY);
  const rules = { ...policyOf({ ...options, tls }), roleHint };

  const limits = { ...DEFAULT_ENGINE_SERVER_LIMITS };
  if (maxConnections !== undefined) {
    limits.maxConnections = checkLimit("the settings", "max_connections", maxConnections);
    limits.maxPendingLogins = Math.max(limits.maxPendingLogins, maxConnections);
  }
  const settings = { limits, clock: systemClock, serverLog, onRefusal, ...log && { log } };

  function doorOf(engine: Engine): FrontDoor {
    const activity = activityOf(engine);
    const policy = {
      ...rules,
      declared: declared && { ...declared, createRole: (name: string) => createRole(engine, name) },
    };
    const reception = new Reception(clusters.get(engine)!, settings, activity);
    return {
      activity,
      takesDirectTls: clusters.get(engine)!.config.version >= FIRST_WITH_DIRECT_TLS,
      connections: () => reception.connections,
      accept: (socket) => reception.acceptTcp(socket, policy),
      acceptRelayed: (relay, socket, isAuthenticated) =>
        reception.acceptTcp(relay, { ...policy, socket, isAuthenticated }),
      socket() {
        const socket = new LocalSocket();
        outsideTrace(() => reception.accept(socket.peer, { ...policy, tls: undefined }));
        return socket;
      },
      close: () => reception.close(),
    };
  }

  return {
    secure: rules.tls && ((socket, isDirect) => acceptTls(rules, socket, isDirect)),
    doorOf,
  };
}
