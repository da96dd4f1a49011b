/** The messages, in SQLite. */
import { type Database, desc, integer, table, text } from "@groundwork/orm/core";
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
  for (const model of [messages, profiles]) {
    if (!await db.hasTable(model)) await db.createTables(model);
  }
}

export function addMessage(db: Database, author: string, body: string): Promise<Message> {
  return db.insert(messages).values({ author, body }).returning().firstOrThrow();
}

/** Returns a page of messages, the newest first. */
export function latestMessages(db: Database): Promise<Message[]> {
  return db.select().from(messages).orderBy(desc(messages.id)).limit(MESSAGES_PER_PAGE).find();
}
