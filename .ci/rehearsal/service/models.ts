/** The tables of the service. Those of the tenants are the code of docs/libraries/orm_tenants.md. */
import {
  boolean,
  currentSetting,
  eq,
  matchesSetting,
  policy,
  table,
  text,
  varchar,
  view,
} from "@groundwork/std/orm";

const notes = table("notes", {
  owner: text().notNull(),
  id: text().notNull(),
  body: text().notNull(),
}, (t) => ({ primaryKey: [t.owner, t.id] }));

const events = table("events", {
  owner: text().notNull(),
  note: text().notNull(),
}, (t) => ({ primaryKey: [t.owner, t.note] }));

const tickets = table("tickets", {
  tenant: varchar(20).notNull().default(currentSetting("app.tenant")),
  id: text().notNull(),
  title: text().notNull(),
  isOpen: boolean().notNull().default(true),
}, (t) => ({
  primaryKey: [t.tenant, t.id],
  policies: [policy("own_rows", { using: matchesSetting(t.tenant, "app.tenant") })],
}));

const openTickets = view(
  "open_tickets",
  (q) => q.select().from(tickets).where(eq(tickets.isOpen, true)),
);

export { events, notes, openTickets, tickets };
