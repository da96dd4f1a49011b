// Calls every method of DatabaseMetaData on a small schema, and prints the answers.
import java.lang.reflect.*;
import java.sql.*;
import java.util.*;

public class Metadata {
  static final String SCHEMA = """
    CREATE SCHEMA app; SET search_path = app;
    CREATE TYPE mood AS ENUM ('low', 'high');
    CREATE TYPE pair AS (a int, b text);
    CREATE DOMAIN code AS varchar(8) NOT NULL DEFAULT 'x';
    CREATE TABLE parent (id serial PRIMARY KEY, a int, b code, UNIQUE (a, b));
    CREATE TABLE child (
      id bigint GENERATED ALWAYS AS IDENTITY, k int, parent_id int REFERENCES parent ON DELETE CASCADE,
      a int, b code, price numeric(10, 2) DEFAULT 1.5, at timestamptz(3) DEFAULT now(), tags text[], m mood,
      p pair, u uuid, j jsonb, twice int GENERATED ALWAYS AS (a * 2) STORED, c char(3), bits bit(4),
      PRIMARY KEY (k, id), FOREIGN KEY (a, b) REFERENCES parent (a, b) ON UPDATE SET NULL DEFERRABLE);
    CREATE INDEX ON child (lower(c), at DESC) INCLUDE (u) WHERE a > 0;
    CREATE INDEX ON child USING gin (j);
    CREATE INDEX ON child USING hash (u);
    CREATE TABLE log (at date) PARTITION BY RANGE (at);
    CREATE VIEW names AS SELECT id, b FROM parent;
    CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM child;
    COMMENT ON TABLE child IS 'A child'; COMMENT ON COLUMN child.price IS 'In euros';
    GRANT SELECT, UPDATE (a) ON child TO PUBLIC;
    CREATE FUNCTION next(n int) RETURNS int LANGUAGE sql AS 'SELECT n + 1';
    CREATE FUNCTION split(n int, OUT half int, INOUT note text) LANGUAGE sql AS 'SELECT n / 2, note';
    CREATE FUNCTION rows() RETURNS SETOF parent LANGUAGE sql AS 'TABLE app.parent';
    CREATE PROCEDURE bump(INOUT n int) LANGUAGE plpgsql AS 'BEGIN n := n + 1; END';
    COMMENT ON FUNCTION next IS 'Adds one'""";

  /** These name the server or list its databases. */
  static final Set<String> PRIVATE = Set.of("getURL", "getConnection", "getCatalogs",
    "getDatabaseProductVersion", "getDatabaseMinorVersion");

  /** The engine has no arrays of the catalogs' rows and no types for code in C. */
  static final String INTERNAL_TYPES = "_?(?:_?pg_(?!lsn|snapshot).*|gtsvector|internal|.*_handler|any.*range)";

  static final Set<String> informationTypes = new HashSet<>();

  static List<Object[]> argumentsOf(Method method) {
    Class<?>[] types = method.getParameterTypes();
    Object[] args = new Object[types.length];
    for (int i = 0; i < args.length; i++) {
      args[i] = types[i] == int.class ? (Object) 0 : types[i] == boolean.class ? (Object) false : null;
    }
    if (types.length == 1 && types[0] == Class.class) args[0] = DatabaseMetaData.class;
    if (types.length < 2 || types[1] != String.class) return List.<Object[]>of(args);
    args[1] = "app";
    if (types.length == 2) return List.<Object[]>of(args);
    if (types.length == 6) System.arraycopy(new Object[] {"app", "child"}, 0, args, 4, 2);
    List<Object[]> calls = new ArrayList<>();
    for (String name : List.of("parent", "child", "%")) {
      args[2] = name;
      calls.add(args.clone());
    }
    return calls;
  }

  static boolean isInternal(ResultSet type) throws SQLException {
    return type.getString(1).matches(INTERNAL_TYPES) || informationTypes.contains(type.getString(1));
  }

  static void print(String method, ResultSet rows) throws SQLException {
    ResultSetMetaData columns = rows.getMetaData();
    List<String> lines = new ArrayList<>();
    while (rows.next()) {
      if (method.equals("getTypeInfo") && isInternal(rows)) continue;
      StringJoiner line = new StringJoiner("|", "  ", "");
      for (int i = 1; i <= columns.getColumnCount(); i++) {
        String name = columns.getColumnLabel(i).toUpperCase();
        // OIDs and the sizes of files differ between any two servers.
        if (name.equals("PAGES")) continue;
        String value = String.valueOf(rows.getString(i));
        line.add(name.equals("SPECIFIC_NAME") ? value.replaceAll("\\d+$", "") : value);
      }
      lines.add(line.toString());
    }
    if (method.equals("getTypeInfo")) Collections.sort(lines);
    lines.forEach(line -> System.out.println(method + line));
  }

  static void callAll(DatabaseMetaData metadata) throws Exception {
    Method[] methods = DatabaseMetaData.class.getMethods();
    Arrays.sort(methods, Comparator.comparing(Method::toString));
    for (Method method : methods) {
      for (Object[] args : argumentsOf(method)) {
        String name = method.getName();
        System.out.println(name + Arrays.toString(args));
        try {
          Object result = method.invoke(metadata, args);
          if (PRIVATE.contains(name) || result instanceof DatabaseMetaData) continue;
          if (result instanceof ResultSet rows) print(name, rows);
          else System.out.println("  " + result);
        } catch (InvocationTargetException error) {
          System.out.println("  " + error.getCause());
        }
      }
    }
  }

  static void use(Connection connection) throws SQLException {
    try (CallableStatement call = connection.prepareCall("{? = call next(?)}")) {
      call.registerOutParameter(1, Types.INTEGER);
      call.setInt(2, 41);
      call.execute();
      System.out.println(call.getInt(1));
    }
    try (CallableStatement call = connection.prepareCall("{call split(?, ?, ?)}")) {
      call.setInt(1, 8);
      call.registerOutParameter(2, Types.INTEGER);
      call.setString(3, "note");
      call.registerOutParameter(3, Types.VARCHAR);
      call.execute();
      System.out.println(call.getInt(2) + call.getString(3));
    }
    Statement statement =
      connection.createStatement(ResultSet.TYPE_SCROLL_INSENSITIVE, ResultSet.CONCUR_UPDATABLE);
    statement.execute("INSERT INTO parent (a) VALUES (1)", Statement.RETURN_GENERATED_KEYS);
    print("keys", statement.getGeneratedKeys());
    ResultSet rows = statement.executeQuery("SELECT * FROM parent");
    rows.next();
    rows.updateInt("a", 2);
    rows.updateRow();
    print("updated", statement.executeQuery("SELECT * FROM parent"));
    ResultSetMetaData columns = statement.executeQuery("SELECT * FROM child").getMetaData();
    for (int i = 1; i <= columns.getColumnCount(); i++) {
      System.out.println(List.of(columns.getTableName(i), columns.getColumnTypeName(i),
        columns.getPrecision(i), columns.isNullable(i), columns.isAutoIncrement(i)));
    }
  }

  public static void main(String[] args) throws Exception {
    try (Connection connection = DriverManager.getConnection(args[0], args[1], args[2])) {
      connection.createStatement().execute(SCHEMA);
      ResultSet names = connection.createStatement().executeQuery(
        "SELECT typname FROM pg_type WHERE typnamespace = 'information_schema'::regnamespace");
      while (names.next()) informationTypes.add(names.getString(1));
      callAll(connection.getMetaData());
      use(connection);
    }
  }
}
