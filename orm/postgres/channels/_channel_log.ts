/**
 * Shared channels in PostgreSQL. `heads` has a row for each log, whose lock makes appends commit in
 * the order of their sequences. `entries` has the texts as JSON strings, since `text` cannot hold
 * NUL. A notification on the schema's name announces each append.
 */
import type { Append, Appended, ChannelLog } from "../../../_internal/channels/channel_log.ts";
import { DEFAULT_TTL_MS } from "../../../_internal/channels/log_backend.ts";
import type { ChannelEntry } from "../../../_internal/channels/types.ts";
import { DatabaseError } from "../../errors.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import type { ConnectionOptions } from "../../wire/options.ts";
import { PostgresPool } from "../../wire/pool.ts";

const MAX_CONNECTIONS = 4;
/** Ends a query on a connection that has gone silent, so that the next one can be tried. */
const TIMEOUT = { timeoutMs: 60_000 };
const UNDEFINED_TABLE = "42P01";

export class PostgresLog implements ChannelLog {
  readonly schema: string;
  readonly #pool: PostgresPool;
  readonly #heads: string;
  readonly #entries: string;
  readonly #ttlMs: number;

  constructor(
    target: string | URL | ConnectionOptions,
    options: { schema?: string; ttlMs?: number },
  ) {
    this.schema = options.schema ?? "groundwork_channels";
    this.#pool = new PostgresPool(target, { max: MAX_CONNECTIONS });
    this.#heads = `${quote(this.schema)}.heads`;
    this.#entries = `${quote(this.schema)}.entries`;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
  }

  /** Looks first, since even `IF NOT EXISTS` needs the right to create. */
  async createTables(): Promise<void> {
    await this.#pool.begin(async (transaction) => {
      await transaction.query("SELECT pg_advisory_xact_lock(hashtext($1))", [this.#entries]);
      const { rows } = await transaction.query<{ hasSchema: boolean; hasTables: boolean }>(
        `SELECT EXISTS (SELECT FROM pg_namespace WHERE nspname = $1) AS "hasSchema",
          EXISTS (SELECT FROM pg_tables WHERE schemaname = $1 AND tablename = 'entries') AS "hasTables"`,
        [this.schema],
      );
      if (rows[0]!.hasTables) return;

      if (!rows[0]!.hasSchema) await transaction.query(`CREATE SCHEMA ${quote(this.schema)}`);
      await transaction.query(`CREATE TABLE ${this.#heads} (
        channel text PRIMARY KEY,
        sequence bigint NOT NULL,
        expires_at timestamptz NOT NULL
      )`);
      await transaction.query(`CREATE TABLE ${this.#entries} (
        channel text REFERENCES ${this.#heads} ON DELETE CASCADE,
        sequence bigint,
        token bigint NOT NULL,
        json text NOT NULL,
        PRIMARY KEY (channel, sequence)
      )`);
    }, TIMEOUT);
  }

  async append(channel: string, { texts, token, keep, earlierId }: Append): Promise<Appended> {
    const [row] = await this.#query<{ sequence: string; hasEarlier: boolean }>(
      `WITH head AS (
        INSERT INTO ${this.#heads} AS old
        VALUES ($1, cardinality($2::text[]), now() + $3::float8 * interval '1 millisecond')
        ON CONFLICT (channel) DO UPDATE
        SET sequence = old.sequence + excluded.sequence, expires_at = excluded.expires_at
        RETURNING sequence
      ), added AS (
        INSERT INTO ${this.#entries}
        SELECT $1, head.sequence - cardinality($2::text[]) + place, $4::bigint, json
        FROM head, unnest($2::text[]) WITH ORDINALITY AS texts (json, place)
      ), dropped AS (
        DELETE FROM ${this.#entries}
        WHERE channel = $1 AND sequence <= (SELECT sequence FROM head) - $5::bigint
      )
      SELECT sequence::text, pg_notify($6, $1), EXISTS (
        SELECT FROM ${this.#entries} WHERE channel = $1 AND sequence = $7 AND token = $8
      ) AS "hasEarlier" FROM head`,
      [
        channel,
        texts.map((text) => JSON.stringify(text)),
        this.#ttlMs,
        token,
        keep,
        this.schema,
        ...earlierId.split("-"),
      ],
    );
    return { sequence: Number(row!.sequence), hasEarlier: row!.hasEarlier };
  }

  async read(channel: string, fromId: string): Promise<ChannelEntry[]> {
    const rows = await this.#query<{ id: string; json: string }>(
      `SELECT sequence::text || '-' || token::text AS id,
        CASE WHEN sequence = $2 THEN '""' ELSE json END AS json
      FROM ${this.#entries} WHERE channel = $1 AND sequence >= coalesce(
        (SELECT sequence FROM ${this.#entries} WHERE channel = $1 AND sequence = $2 AND token = $3),
        (SELECT max(sequence) FROM ${this.#entries} WHERE channel = $1)
      ) ORDER BY sequence`,
      [channel, ...fromId.split("-")],
    );
    return rows.map(({ id, json }) => ({ id, payload: JSON.parse(json) }));
  }

  /** Sends a notification that names no channel. */
  async announceNothing(): Promise<void> {
    await this.#query("SELECT pg_notify($1, '')", [this.schema]);
  }

  /** Deletes the logs that have expired. */
  async sweep(): Promise<void> {
    await this.#query(`DELETE FROM ${this.#heads} WHERE expires_at < now()`, []);
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  async #query<Row>(text: string, parameters: unknown[]): Promise<Row[]> {
    try {
      return (await this.#pool.query<Row>(text, parameters, TIMEOUT)).rows;
    } catch (error) {
      if (!(error instanceof DatabaseError) || error.sqlState !== UNDEFINED_TABLE) throw error;

      // The database was replaced by one without the tables.
      await this.createTables();
      return (await this.#pool.query<Row>(text, parameters, TIMEOUT)).rows;
    }
  }
}
