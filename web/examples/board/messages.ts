/** The messages, in SQLite. */
import { type Database, desc, eq, integer, table, text } from "@groundwork/orm";
import { type Job, jobTables } from "@groundwork/orm/jobs";
import { profiles } from "./profiles.ts";

export const MAX_MESSAGE_LENGTH = 500;
export const MESSAGES_PER_PAGE = 50;

const messages = table("messages", {
  id: integer().primaryKey(),
  author: text().notNull(),
  body: text().notNull(),
});

export interface Message {
  id: number;
  author: string;
  body: string;
}

/** Creates the tables on the first start. An application whose tables change uses migrations. */
export async function prepare(db: Database): Promise<void> {
  for (const model of [messages, profiles, ...jobTables()]) {
    if (!await db.hasTable(model)) await db.createTables(model);
  }
}

/** Stores a message with the job that announces it: both exist, or neither does. */
export function addMessage(
  db: Database,
  announce: Job<number>,
  author: string,
  body: string,
): Promise<void> {
  return db.transaction(async (tx) => {
    const { id } = await tx.insert(messages).values({ author, body }).returning().firstOrThrow();
    await announce.enqueue(tx, id);
  });
}

export function findMessage(db: Database, id: number): Promise<Message> {
  return db.select().from(messages).where(eq(messages.id, id)).firstOrThrow();
}

/** Returns a page of messages, the newest first. */
export function latestMessages(db: Database): Promise<Message[]> {
  return db.select().from(messages).orderBy(desc(messages.id)).limit(MESSAGES_PER_PAGE).find();
}
