import type { Context, Middleware } from "../context.ts";
import type { Resolved } from "../response/types.ts";
import type { JoinedPathParams, PathParams } from "./path_params.ts";

/**
 * The type of a route, remembered so that a {@linkcode client} knows it: `GET /users/:id` and
 * what goes in and comes out. Nothing of it exists at run time.
 *
 * @category Routing
 */
export interface RouteRecord<Key extends string, Input, Output, Pattern = string> {
  /** The route. */
  readonly "~routes"?: {
    readonly [Route in Key]: { readonly input: Input; readonly output: Output };
  };
  /** Its pattern. In an intersection these are overloads, of which inference takes the last. */
  readonly "~last"?: () => [Pattern, Key];
}

/**
 * The whole pattern of the last route in a chain, or `string` if that is not known.
 *
 * @internal
 */
type LastPattern<Self> = Self extends
  { readonly "~last"?: () => [infer Pattern extends string, unknown] } ? Pattern
  : string;

/**
 * A handler of a route, with what the type checker can tell of it.
 *
 * @category Routing
 */
export type TypedHandler<PathParameters, Variables extends object, Input, Result> =
  & ((context: Context<PathParameters, Variables>) => Result)
  & { readonly "~input"?: Input };

/**
 * The pattern of a route with its group's prefix.
 *
 * @category Routing
 */
export type JoinedPattern<Prefix extends string, Pattern extends string> = Pattern extends "/"
  ? Prefix extends "" ? "/" : Prefix
  : `${Prefix}${Pattern}`;

/**
 * The result of a {@linkcode RouteMethod}: the same object, which knows one route more.
 *
 * @category Routing
 */
export type WithRoute<
  Self,
  Method extends string,
  Prefix extends string,
  Pattern extends string,
  Input,
  Result,
> = string extends Pattern ? Self
  :
    & Self
    & RouteRecord<
      `${Method} ${JoinedPattern<Prefix, Pattern>}`,
      Input,
      Resolved<Result>,
      JoinedPattern<Prefix, Pattern>
    >;

/**
 * The prefix that an application was written for.
 *
 * @internal
 */
type BaseOf<Child> = Child extends { readonly "~base"?: infer Base extends string } ? Base : "";

/**
 * An application whose handlers read no parameter of a prefix other than those of this one.
 *
 * @category Routing
 */
export type Joinable<Child, Prefix extends string> = PathParams<Prefix> extends
  PathParams<BaseOf<Child>> ? { readonly "~base"?: string; readonly routes: unknown }
  : { readonly "needs the parameters of the prefix": BaseOf<Child> };

/**
 * The routes of an application after `route()` has put them below a prefix.
 *
 * @category Routing
 */
export interface JoinedRoutes<Child, Prefix extends string> {
  /** The routes. */
  readonly "~routes"?: Child extends { readonly "~routes"?: infer Routes } ? {
      readonly [
        Key in keyof Routes as Key extends `${infer Method} ${infer Path}`
          ? Path extends `${BaseOf<Child>}${infer Rest}`
            ? `${Method} ${JoinedPattern<Prefix, Rest extends "" ? "/" : Rest>}`
          : never
          : never
      ]: Routes[Key];
    }
    : unknown;
}

/**
 * A middleware for each set of variables.
 *
 * @internal
 */
export type MiddlewareList<Sets extends object[]> = {
  [Index in keyof Sets]: Middleware<Sets[Index]>;
};

/**
 * The variables of several middlewares together. An untyped middleware adds none.
 *
 * @internal
 */
export type AllVariables<Sets> = Sets extends [infer First, ...infer Rest]
  ? (unknown extends First ? unknown : First) & AllVariables<Rest>
  : unknown;

/**
 * The variables that a list of middleware provides; see {@linkcode MiddlewareWith}.
 *
 * @internal
 */
export type ProvidedBy<List> = List extends readonly [infer First, ...infer Rest]
  ? Provided<First, keyof First & `~sets ${string}`> & ProvidedBy<Rest>
  : unknown;

/** The variables that the marks of a middleware stand for. */
type Provided<Marked, Marks extends keyof Marked> = unknown extends Marked ? unknown
  : [Marks] extends [never] ? unknown
  : {
    [Mark in Marks as Mark extends `~sets ${infer Name}` ? Name : never]-?: Exclude<
      Marked[Mark],
      undefined
    >;
  };

/** The names that are declared one by one, and not by an index signature. */
type DeclaredNames<Variables> = keyof {
  [Name in keyof Variables as string extends Name ? never : Name]: unknown;
};

/**
 * The variables behind a list of middleware. Those that the application declares keep their types.
 *
 * @internal
 */
export type VariablesBehind<Variables extends object, List> = unknown extends ProvidedBy<List>
  ? Variables
  : Variables & Omit<ProvidedBy<List>, DeclaredNames<Variables>>;

/**
 * Any value, unless `Variables` is a type parameter. An overload with this `this` leaves generic
 * code to the next overload, which keeps its variables as they are.
 *
 * @internal
 */
export type UnlessGeneric<Variables> = [Variables] extends [infer _Known] ? unknown : never;

/**
 * Registers a route: a pattern, any middleware of its own, and the handler. The unions with
 * `Middleware<Variables>` let a generic middleware infer the application's variables.
 *
 * @category Routing
 */
export interface RouteMethod<
  Prefix extends string,
  Variables extends object,
  Self,
  Method extends string = string,
> {
  /** Registers a handler. */
  <Pattern extends string, Result extends Response | Promise<Response>, Input = unknown>(
    pattern: Pattern,
    handler: TypedHandler<JoinedPathParams<Prefix, Pattern>, Variables, Input, Result>,
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
  /** Registers a handler behind a middleware. */
  <
    Pattern extends string,
    Result extends Response | Promise<Response>,
    Input = unknown,
    First extends Middleware<Variables> = Middleware<Variables>,
  >(
    pattern: Pattern,
    middleware: First | Middleware<Variables>,
    handler: TypedHandler<
      JoinedPathParams<Prefix, Pattern>,
      VariablesBehind<Variables, [First]>,
      Input,
      Result
    >,
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
  /** Registers a handler behind two middlewares. */
  <
    Pattern extends string,
    Result extends Response | Promise<Response>,
    Input = unknown,
    First extends Middleware<Variables> = Middleware<Variables>,
    Second extends Middleware<Variables> = Middleware<Variables>,
  >(
    pattern: Pattern,
    middleware1: First | Middleware<Variables>,
    middleware2: Second | Middleware<Variables>,
    handler: TypedHandler<
      JoinedPathParams<Prefix, Pattern>,
      VariablesBehind<Variables, [First, Second]>,
      Input,
      Result
    >,
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
  /** Registers a handler behind a typed middleware, whose variables it knows. */
  <
    Pattern extends string,
    Result extends Response | Promise<Response>,
    Added extends object,
    Input = unknown,
  >(
    pattern: Pattern,
    middleware: Middleware<Added>,
    handler: TypedHandler<JoinedPathParams<Prefix, Pattern>, Variables & Added, Input, Result>,
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
  /** Registers a handler behind a list of middleware. */
  <
    Pattern extends string,
    Result extends Response | Promise<Response>,
    Input = unknown,
    const List extends readonly Middleware<Variables>[] = readonly Middleware<Variables>[],
  >(
    pattern: Pattern,
    middleware: List,
    handler: TypedHandler<
      JoinedPathParams<Prefix, Pattern>,
      VariablesBehind<Variables, List>,
      Input,
      Result
    >,
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
  /** Registers a handler for the pattern of the route before it. */
  <Result extends Response | Promise<Response>, Input = unknown>(
    handler: TypedHandler<PathParams<LastPattern<Self>>, Variables, Input, Result>,
  ): WithRoute<Self, Method, "", LastPattern<Self>, Input, Result>;
  /** Registers a handler behind middleware, for the pattern of the route before it. */
  <
    Result extends Response | Promise<Response>,
    Input = unknown,
    First extends Middleware<Variables> = Middleware<Variables>,
  >(
    middleware: First | Middleware<Variables> | readonly Middleware<Variables>[],
    ...handlers: [
      ...Middleware<Variables>[],
      TypedHandler<
        PathParams<LastPattern<Self>>,
        VariablesBehind<Variables, [First]>,
        Input,
        Result
      >,
    ]
  ): WithRoute<Self, Method, "", LastPattern<Self>, Input, Result>;
  /** Registers a handler behind any number of middlewares. */
  <Pattern extends string, Result extends Response | Promise<Response>, Input = unknown>(
    pattern: Pattern,
    ...handlers: [
      Middleware<Variables> | readonly Middleware<Variables>[],
      ...Middleware<Variables>[],
      TypedHandler<JoinedPathParams<Prefix, Pattern>, Variables, Input, Result>,
    ]
  ): WithRoute<Self, Method, Prefix, Pattern, Input, Result>;
}
