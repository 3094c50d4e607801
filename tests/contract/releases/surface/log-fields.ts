/**
 * Lists the fields of each log event, as `NAME field`. A logging call is a call of a function that takes the
 * name of an event: `logEvent`, the cores' `trace`, and every wrapper around them. The last
 * parameter of such a function takes the fields.
 */
import ts from 'typescript';
import { LOG_EVENTS } from '#protocol/log-events';
import { calleeOf, type Source, underivable } from './source';
import { literalsOf } from './type-names';
import { branchesOf, namesOfValue, originsOf } from './value-names';

const EVENTS: ReadonlySet<string> = new Set(Object.keys(LOG_EVENTS));

/** Throws if the event or the fields of a logging call cannot be derived, or if no call logs some event. */
export function logFields(source: Source): string[] {
  const unlogged = new Set(EVENTS);
  const lines = source.calls.filter(mayLog).flatMap((call) => {
    const callee = source.checker.getResolvedSignature(call)?.declaration;
    const at = eventPosition(source, callee);
    const event = call.arguments[at];
    if (callee === undefined || event === undefined) return [];
    const last = callee.parameters.length - 1;
    const facts = last > at ? call.arguments[last] : undefined;
    const isCovered = (node: ts.Node) => isForwarded(source, node);
    const fields = facts === undefined ? [] : namesOfValue(source, facts, isCovered).filter(isField);
    if (fields.length === 0 && isCovered(event)) return [];
    const events = eventsOf(source, event);
    for (const name of events) unlogged.delete(name);
    return events.flatMap((name) => fields.map((field) => `${name} ${field}`));
  });
  if (unlogged.size > 0) throw new Error(`no logging call was found for ${[...unlogged].join(', ')}`);
  return lines;
}

/** A bare string that a wrapper takes is not a field, and a sentence is not the value of an enumeration. */
function isField(name: string): boolean {
  return !/^=|=.* /.test(name);
}

/** Selects calls by their syntax, because resolving every call would take as long as a full type check. */
function mayLog(call: ts.CallExpression): boolean {
  const namesEvent = (node: ts.Node): boolean =>
    branchesOf(node)?.some(namesEvent) ?? (ts.isStringLiteral(node) ? EVENTS.has(node.text) : isCalledEvent(node));
  const isCalledEvent = (node: ts.Node) => ts.isIdentifier(node) && node.text === 'event' && call.arguments.length > 1;
  return ['logEvent', 'trace'].includes(calleeOf(call)) || call.arguments.some(namesEvent);
}

/** The position of the parameter that takes the name of an event, or -1 if the function has none. */
function eventPosition({ checker }: Source, declaration: ts.Node | undefined): number {
  if (declaration === undefined || !ts.isFunctionLike(declaration)) return -1;
  return declaration.parameters.findIndex((parameter) =>
    literalsOf(checker.getTypeAtLocation(parameter))?.every((name) => EVENTS.has(name)),
  );
}

/**
 * Whether a wrapper only passes the value on, so that it is listed where the wrapper is called. Such a value
 * is the wrapper's event or a later parameter, or a member of a core's trace effect.
 */
function isForwarded(source: Source, node: ts.Node): boolean {
  const { checker } = source;
  if (ts.isPropertyAccessExpression(node)) {
    const tag = checker.getTypeAtLocation(node.expression).getProperty('do');
    return tag !== undefined && literalsOf(checker.getTypeOfSymbol(tag))?.join() === 'trace';
  }
  const parameter = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node)?.valueDeclaration : undefined;
  if (parameter === undefined || !ts.isParameter(parameter)) return false;
  const at = eventPosition(source, parameter.parent);
  return at >= 0 && parameter.parent.parameters.indexOf(parameter) >= at;
}

function eventsOf(source: Source, node: ts.Node): string[] {
  const names = literalsOf(source.checker.getTypeAtLocation(node));
  if (names !== null && names.length < EVENTS.size) return names;
  const origins = branchesOf(node) ?? originsOf(source, node);
  if (origins.length === 0) throw underivable(node, 'the event');
  return origins.flatMap((origin) => eventsOf(source, origin));
}
