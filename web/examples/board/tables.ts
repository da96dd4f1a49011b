/** All tables. After a change, run `deno task migrate NAME`. */
import { boolean, integer, json, table, text, timestamp } from "@groundwork/std/orm";
import { jobTables } from "@groundwork/std/orm/jobs";

// The tables of Better Auth and of its plugin for organizations, with the names that it expects.

const id = text().primaryKey();
const createdAt = timestamp().notNull();
const updatedAt = timestamp().notNull();
const expiresAt = timestamp().notNull();

export const users = table("user", {
  id,
  name: text().notNull(),
  email: text().notNull().unique(),
  emailVerified: boolean().notNull(),
  image: text(),
  createdAt,
  updatedAt,
});
const userId = text().notNull().references(() => users.id, { onDelete: "cascade" });

export const sessions = table("session", {
  id,
  userId,
  token: text().notNull().unique(),
  ipAddress: text(),
  userAgent: text(),
  activeOrganizationId: text(),
  expiresAt,
  createdAt,
  updatedAt,
}, (t) => ({ indexes: [{ columns: [t.userId] }] }));

export const accounts = table("account", {
  id,
  userId,
  providerId: text().notNull(),
  accountId: text().notNull(),
  password: text(),
  scope: text(),
  idToken: text(),
  accessToken: text(),
  accessTokenExpiresAt: timestamp(),
  refreshToken: text(),
  refreshTokenExpiresAt: timestamp(),
  createdAt,
  updatedAt,
}, (t) => ({ uniques: [[t.providerId, t.accountId]], indexes: [{ columns: [t.userId] }] }));

export const verifications = table("verification", {
  id,
  identifier: text().notNull(),
  value: text().notNull(),
  expiresAt,
  createdAt,
  updatedAt,
}, (t) => ({ indexes: [{ columns: [t.identifier] }] }));

export const organizations = table("organization", {
  id,
  name: text().notNull(),
  slug: text().notNull().unique(),
  logo: text(),
  metadata: text(),
  createdAt,
});
const organizationId = text().notNull().references(() => organizations.id, { onDelete: "cascade" });

export const members = table("member", {
  id,
  organizationId,
  userId,
  role: text().notNull(),
  createdAt,
}, (t) => ({ uniques: [[t.organizationId, t.userId]], indexes: [{ columns: [t.userId] }] }));

export const invitations = table("invitation", {
  id,
  organizationId,
  inviterId: userId,
  email: text().notNull(),
  role: text(),
  status: text().notNull(),
  expiresAt,
  createdAt,
}, (t) => ({ indexes: [{ columns: [t.organizationId] }, { columns: [t.email] }] }));

// The board's own tables.

export const messages = table("messages", {
  id: integer().primaryKey(),
  organizationId,
  userId,
  body: text().notNull(),
  fileName: text(),
  fileKey: text(),
  /** Identifies the page whose form was sent. A double click sends the same token twice. */
  token: text().notNull(),
}, (t) => ({
  uniques: [[t.token, t.body]],
  indexes: [{ columns: [t.organizationId, t.id] }],
}));

export const profiles = table("profiles", {
  userId: userId.primaryKey(),
  nickname: text().unique(),
  about: text(),
  isAvailable: boolean().notNull(),
  skills: json<{ name: string; years: number }[]>().notNull(),
});

export const [jobRows, jobTypes] = jobTables();
