/**
 * Shared channels in PostgreSQL. `heads` has a row for each log, whose lock makes appends commit in
 * the order of their sequences. `entries` has the texts as JSON strings, since `text` cannot hold
 * NUL. A notification on the schema's name announces each append.
 */
import {
  type Append,
  type Appended,
  type ChannelLog,
  HOLD_MS,
  type Page,
  PAGE_BYTES,
} from "../../../_internal/channels/channel_log.ts";
import { DatabaseError } from "../../errors.ts";
import { quote } from "../../sql_text/sql_tokens.ts";
import type { ConnectionOptions } from "../../wire/options.ts";
import { PostgresPool } from "../../wire/pool.ts";
import type { PostgresTransaction } from "../../wire/transaction.ts";

const MAX_CONNECTIONS = 4;
/** Ends a query on a connection that has gone silent, so that the next one can be tried. */
const TIMEOUT = { timeoutMs: 60_000 };
/** The statements wait for a lock and then look, which needs this level whatever the default is. */
const TRANSACTION = { ...TIMEOUT, isolation: "read committed" } as const;
const UNDEFINED_TABLE = "42P01";
const SERIALIZATION_FAILURE = "40001";

export class PostgresLog implements ChannelLog {
  readonly schema: string;
  readonly #pool: PostgresPool;
  readonly #heads: string;
  readonly #entries: string;

  constructor(
    target: string | URL | ConnectionOptions,
    options: { schema?: string },
  ) {
    this.schema = options.schema ?? "groundwork_channels";
    this.#pool = new PostgresPool(target, { max: MAX_CONNECTIONS });
    this.#heads = `${quote(this.schema)}.heads`;
    this.#entries = `${quote(this.schema)}.entries`;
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
    }, TRANSACTION);
  }

  async append(channel: string, entries: Append): Promise<Appended> {
    const { texts, token, keep, keepBytes, earlierId, ttlMs } = entries;
    const jsons = texts.map((text) => JSON.stringify(text));
    const [row] = await this.#query<{ sequence: string; hasLostEarlier: boolean }>(
      `WITH head AS (
        INSERT INTO ${this.#heads} AS old
        VALUES ($1, cardinality($2::text[]), now() + $3::float8 * interval '1 millisecond')
        ON CONFLICT (channel) DO UPDATE SET sequence = old.sequence + excluded.sequence,
          expires_at = greatest(old.expires_at, excluded.expires_at)
        RETURNING sequence
      ), added AS (
        INSERT INTO ${this.#entries}
        SELECT $1, head.sequence - cardinality($2::text[]) + place, $4::bigint, json
        FROM head, unnest($2::text[]) WITH ORDINALITY AS texts (json, place)
      ), dropped AS (
        DELETE FROM ${this.#entries}
        WHERE channel = $1 AND sequence <= (SELECT sequence FROM head) - $5::bigint
      )
      SELECT sequence::text, pg_notify($6, $1), NOT EXISTS (
        SELECT FROM ${this.#entries} WHERE channel = $1 AND sequence = $7 AND token = $8
      ) AND EXISTS (
        SELECT FROM ${this.#entries} WHERE channel = $1 AND sequence <= $7
      ) AS "hasLostEarlier" FROM head`,
      [channel, jsons, ttlMs, token, keep, this.schema, ...earlierId.split("-")],
    );
    const sequence = Number(row!.sequence);

    // Smaller entries are limited by their number, which saves a pass over the log.
    if (jsons.some(({ length }) => length > keepBytes / keep)) {
      await this.#trim(channel, keepBytes, sequence - texts.length);
    }
    return { sequence, hasLostEarlier: row!.hasLostEarlier };
  }

  async read(channel: string, fromSequence: number): Promise<Page> {
    const rows = await this.#query<{ id: string; json: string; hasMore: boolean }>(
      `WITH held AS (
        UPDATE ${this.#heads} SET expires_at = now() + interval '${HOLD_MS} milliseconds'
        WHERE channel = $1 AND expires_at < now() + interval '${HOLD_MS / 2} milliseconds'
      ), rest AS (
        SELECT sequence, token, json, row_number() OVER places AS place,
          lead(sequence) OVER places IS NOT NULL AS has_next,
          sum(octet_length(json)) OVER places - octet_length(json)
            - first_value(octet_length(json)) OVER places AS bytes_before
        FROM ${this.#entries} WHERE channel = $1 AND sequence >= least(
          $2::bigint, (SELECT max(sequence) FROM ${this.#entries} WHERE channel = $1)
        ) WINDOW places AS (ORDER BY sequence)
      )
      SELECT sequence::text || '-' || token::text AS id, has_next AS "hasMore",
        CASE WHEN place = 1 THEN '""' ELSE json END AS json
      FROM rest WHERE bytes_before < ${PAGE_BYTES} ORDER BY sequence`,
      [channel, fromSequence],
    );
    const entries = rows.map(({ id, json }) => ({ id, payload: JSON.parse(json) }));
    return { entries, hasMore: rows.at(-1)?.hasMore ?? false };
  }

  /** Drops each entry before a sequence that is followed by more than `keepBytes`. */
  async #trim(channel: string, keepBytes: number, beforeSequence: number): Promise<void> {
    await this.#query(
      `DELETE FROM ${this.#entries} WHERE channel = $1 AND sequence < $3::bigint AND sequence < (
        SELECT max(sequence) FROM (
          SELECT sequence, sum(octet_length(json)) OVER (ORDER BY sequence DESC) AS bytes
          FROM ${this.#entries} WHERE channel = $1
        ) AS tails WHERE bytes > $2::bigint
      )`,
      [channel, keepBytes, beforeSequence],
    );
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
      const sqlState = error instanceof DatabaseError ? error.sqlState : undefined;
      // The first means that the database was replaced, and the second that its default is stricter.
      if (sqlState === UNDEFINED_TABLE) await this.createTables();
      else if (sqlState !== SERIALIZATION_FAILURE) throw error;

      const run = (transaction: PostgresTransaction) => transaction.query<Row>(text, parameters);
      return (await this.#pool.begin(run, TRANSACTION)).rows;
    }
  }
}
