// The import and purity rules of eslint.config.mjs, for `npm test`. The other rules need types, which is slow.
import tseslint from 'typescript-eslint';
import blocks from '../eslint.config.mjs';

export default blocks.map((block) =>
  block.languageOptions === undefined
    ? block
    : {
        ...block,
        languageOptions: { parser: tseslint.parser },
        linterOptions: { reportUnusedDisableDirectives: 'off' },
        rules: {},
      },
);
