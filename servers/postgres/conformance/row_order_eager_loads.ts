/** Queries by which an ORM loads teams together with several of their relations. */
import { Random } from "../../../_internal/random.ts";
import { WORDS } from "./row_order_queries.ts";

const EXTRA_COLUMNS = ["note text", "created timestamptz", "code varchar(20)", "data jsonb"];

/** The tables in the order of their creation, with the table that each foreign key refers to. */
const REFERENCES: Record<string, Record<string, string>> = {
  city: {},
  team: { city: "city" },
  kit: { team: "team" },
  player: { team: "team" },
  goal: { player: "player" },
  rival: { team: "team", other: "team" },
};

/** The joins of each relation, and the names of the tables whose rows it loads. */
const RELATIONS = [
  { loads: ["city"], joins: ["city on city.id = team.city"] },
  { loads: ["kit"], joins: ["kit on kit.team = team.id"] },
  { loads: ["player"], joins: ["player on player.team = team.id"] },
  {
    loads: ["scorer", "goal"],
    joins: ["player scorer on scorer.team = team.id", "goal on goal.player = scorer.id"],
  },
  {
    loads: ["other"],
    joins: ["rival on rival.team = team.id", "team other on other.id = rival.other"],
  },
];

const TEAM_COUNT = 4;

export class EagerLoads {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  /** The statements that make the tables and fill them. */
  setup(): string[] {
    const tables = Object.keys(REFERENCES);
    return [
      `drop table if exists ${tables}`,
      ...tables.flatMap((table) => this.#definition(table)),
      ...tables.map((table) => this.#rows(table)),
    ];
  }

  /** A load of one to three relations. */
  query(): string {
    const random = this.#random;
    const relations = random.shuffled(RELATIONS).slice(0, random.pick([1, 2, 2, 2, 3, 3]));
    const columns = ["team", ...relations.flatMap(({ loads }) => loads)]
      .map((table) => `${table}.id as ${table}_id, ${table}.name as ${table}_name`);
    const joins = relations.flatMap(({ joins }) => {
      const type = random.below(8) === 0 ? "join" : "left join";
      return joins.map((join) => `${type} ${join}`);
    });

    const ids = Array.from({ length: 2 + random.below(3) }, () => 1 + random.below(TEAM_COUNT));
    const condition = random.pick([
      "",
      `where team.id = ${ids[0]}`,
      `where team.id in (${ids})`,
      `where team.name = ${this.#word()}`,
      `where team.city = ${ids[0]}`,
    ]);
    const order = random.pick(["", "", "", "order by team.id", "order by team.name"]);
    return `select ${columns.join(", ")} from team ${joins.join(" ")} ${condition} ${order}`;
  }

  #definition(table: string): string[] {
    const random = this.#random;
    const references = Object.entries(REFERENCES[table]!);
    const columns = [
      "id serial primary key",
      `name ${random.pick(["text", "varchar(255)"])}`,
      ...references.map(([column, target]) => `${column} int references ${target}`),
      ...EXTRA_COLUMNS.filter(() => random.below(3) === 0),
    ];
    const indexes = references.filter(() => random.below(3) === 0)
      .map(([column]) => `create index on ${table} (${column})`);
    return [`create table ${table} (${columns})`, ...indexes];
  }

  #rows(table: string): string {
    const keys = Object.keys(REFERENCES[table]!);
    const count = table === "team" || table === "city" ? TEAM_COUNT : 6 + this.#random.below(6);
    const row = () => [this.#word(), ...keys.map(() => 1 + this.#random.below(TEAM_COUNT))];
    const rows = Array.from({ length: count }, () => `(${row()})`);
    return `insert into ${table} (${["name", ...keys]}) values ${rows}`;
  }

  #word(): string {
    return `'${this.#random.pick(WORDS.slice(0, 3))}'`;
  }
}
