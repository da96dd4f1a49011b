import type { SqlError, SqlErrorFields } from "../sql_error.ts";

export interface Notice {
  severity: string;
  code: string;
  message: string;
  fields: SqlErrorFields;
}

/** The other end of a session. */
export interface Client {
  link?: Link;
  /** The limit of the server that it is connected to. */
  maxConnections?: number | undefined;
  /** Whether that server offers TLS, to this client or not. */
  offersTls?: boolean;
  /** Whether it has yet to read what was sent. */
  isBehind?(): boolean;
  /** Takes an error of the host program's code, which may hold secrets, and returns what to say instead. */
  conceal?(error: unknown): string;
  notice?(notice: Notice): void;
  /** Takes a notice that is below `client_min_messages`, for the server's log. */
  hiddenNotice?(notice: Notice): void;
  notification?(pid: number, channel: string, payload: string): void;
  /** A statement starts to wait, so earlier responses should go out. */
  waiting?(): void;
  terminated?(reason: SqlError): void;
}

/** The two ends of a TCP connection, and its encryption. */
export interface Link {
  client: { address: string; port: number };
  server: { address: string; port: number };
  tls?: { version: string | null; cipher: string };
}
