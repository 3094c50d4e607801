# Publishes the lab at https://OWNER.github.io/REPOSITORY/. In your fork, enable workflows under "Actions", and
# choose "GitHub Actions" under Settings > Pages > Source. Then run this workflow by hand.
name: Lab on GitHub Pages
on:
  # A push does not start it, because it would fail in every repository without Pages.
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages
  cancel-in-progress: false

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: mkdir site && npm run lab -- --out site/index.html
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site

  deploy:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
