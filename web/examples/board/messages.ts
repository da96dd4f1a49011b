/** The messages of each organization, and the schema of the form that posts one. */
import { and, type Database, desc, eq, gt } from "@groundwork/std/orm";
import { z } from "zod";
import { members, messages, organizations, sessions, users } from "./tables.ts";

export const MAX_MESSAGE_LENGTH = 500;
export const MAX_FILE_BYTES = 5_000_000;
export const FILE_TOO_LARGE = `The file is larger than ${MAX_FILE_BYTES / 1_000_000} MB`;
const MESSAGES_PER_PAGE = 50;

export const NewMessage = z.object({
  token: z.uuid(),
  body: z.string(`A message has 1 to ${MAX_MESSAGE_LENGTH} characters`).trim().min(1)
    .max(MAX_MESSAGE_LENGTH),
  file: z.file().max(MAX_FILE_BYTES, FILE_TOO_LARGE).optional(),
});

export interface Organization {
  id: string;
  name: string;
  /** The user's role in it: `owner`, `admin` or `member`. */
  role: string;
}

export type Message = NonNullable<Awaited<ReturnType<typeof findMessage>>>;

/** Returns the organizations of which a user is a member. */
export function findOrganizations(db: Database, userId: string): Promise<Organization[]> {
  return db.select({ id: organizations.id, name: organizations.name, role: members.role })
    .from(members).innerJoin(organizations, eq(organizations.id, members.organizationId))
    .where(eq(members.userId, userId)).orderBy(organizations.name).find();
}

function selectMessages(db: Database) {
  const { id, organizationId, body, fileName, fileKey } = messages;
  return db.select({ id, organizationId, body, fileName, fileKey, author: users.name })
    .from(messages).innerJoin(users, eq(users.id, messages.userId));
}

export function findMessage(db: Database, organizationId: string, id: number) {
  return selectMessages(db)
    .where(and(eq(messages.organizationId, organizationId), eq(messages.id, id))).first();
}

/** Returns a page of messages, the newest first. */
export function findLatestMessages(db: Database, organizationId: string): Promise<Message[]> {
  return selectMessages(db).where(eq(messages.organizationId, organizationId))
    .orderBy(desc(messages.id)).limit(MESSAGES_PER_PAGE).find();
}

/** Returns the ids of the sessions that may read an organization's messages at this moment. */
export async function findReaders(db: Database, organizationId: string): Promise<Set<string>> {
  const rows = await db.select({ id: sessions.id }).from(sessions)
    .innerJoin(members, eq(members.userId, sessions.userId))
    .where(and(eq(members.organizationId, organizationId), gt(sessions.expiresAt, new Date())))
    .find();
  return new Set(rows.map(({ id }) => id));
}
