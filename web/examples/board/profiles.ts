/** The users' profiles, in SQLite, and the schema of the form that edits one. */
import { boolean, type Database, eq, json, table, text } from "@groundwork/orm";
import { JsonSchema } from "@groundwork/parser/json";
import type { ValidatorOutput } from "@groundwork/web/middleware";

export const Profile = JsonSchema.strict({
  type: "object",
  properties: {
    nickname: { type: ["string", "null"], maxLength: 20 },
    about: { type: ["string", "null"], maxLength: 500 },
    isAvailable: { type: "boolean" },
    skills: {
      type: "array",
      maxItems: 10,
      items: {
        type: "object",
        properties: {
          name: { type: "string", minLength: 1, maxLength: 40 },
          years: { type: "number", minimum: 0, maximum: 80 },
        },
        required: ["name", "years"],
      },
    },
  },
  required: ["nickname", "about", "isAvailable", "skills"],
});
export type Profile = ValidatorOutput<typeof Profile>;

export const profiles = table("profiles", {
  user: text().primaryKey(),
  nickname: text().unique(),
  about: text(),
  isAvailable: boolean().notNull(),
  skills: json<Profile["skills"]>().notNull(),
});

export function findProfile(db: Database, user: string): Promise<Profile | undefined> {
  return db.select().from(profiles).where(eq(profiles.user, user)).first();
}

export async function saveProfile(db: Database, user: string, profile: Profile): Promise<void> {
  await db.insert(profiles).values({ ...profile, user })
    .onConflict({ columns: [profiles.user], set: profile }).run();
}
