-- Tag-url: SPRING_DATASOURCE_URL

-- Section: identity
-- JDBC takes the tag only from its URL, so --tag-url must name the variable that holds it.
