/**
 * A plugin of Swagger UI that leaves the example of an NDJSON body as it is. Swagger UI takes any media type
 * with "json" in its name for JSON, and would send the example's lines as one quoted string.
 */

interface System {
  readonly fn: { getSampleSchema: (schema: unknown, mediaType: string, config: unknown, example: unknown) => unknown };
}

export function ndjsonExamples(): object {
  // The built-in plugin for OpenAPI 3.1 replaces the function in its own `afterLoad`, which runs before this
  // one.
  const afterLoad = ({ fn }: System): void => {
    const { getSampleSchema } = fn;
    fn.getSampleSchema = (schema, mediaType, config, example) =>
      mediaType === 'application/x-ndjson' && typeof example === 'string'
        ? example
        : getSampleSchema(schema, mediaType, config, example);
  };
  return { afterLoad };
}
