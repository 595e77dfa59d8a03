-- Run by mysql.sh. Copies the rows of the current database into the database @target, in one transaction. It runs no DDL
-- there, because DDL cannot be rolled back. After an error, the client disconnects and the server rolls back.
SET NAMES utf8mb4;
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+00:00', foreign_key_checks = 0, unique_checks = 1,
  group_concat_max_len = 16777216;
SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ;

CREATE TEMPORARY TABLE mintonce_columns AS
  SELECT CAST(table_schema AS BINARY) = CAST(@target AS BINARY) AS is_live,
    CONCAT('`', REPLACE(CONVERT(table_name USING utf8mb4), '`', '``'), '`') COLLATE utf8mb4_bin AS table_id,
    CONCAT('`', REPLACE(CONVERT(column_name USING utf8mb4), '`', '``'), '`') COLLATE utf8mb4_bin AS column_id,
    COALESCE(generation_expression, '') <> '' AS is_generated
  FROM information_schema.columns
  WHERE table_schema IN (@target, DATABASE()) AND (table_schema, table_name) IN (
    SELECT table_schema, table_name FROM information_schema.tables
    WHERE table_schema IN (@target, DATABASE()) AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED'));

-- MySQL needs a procedure. MariaDB must not get one: if it were left behind, revoking its definer would fail.
DELIMITER ;;
/*!80000 CREATE PROCEDURE mintonce_restore() SQL SECURITY INVOKER */ BEGIN /*M! NOT ATOMIC */
  DECLARE problem, name, column_list, digest, replaced LONGTEXT CHARACTER SET utf8mb4;
  DECLARE passes INT DEFAULT 0;
  DECLARE is_done BOOLEAN;
  DECLARE each_table CURSOR FOR
    SELECT table_id, GROUP_CONCAT(column_id), GROUP_CONCAT('COALESCE(SHA2(CAST(', column_id, ' AS BINARY), 256), ''-'')')
    FROM mintonce_columns WHERE is_live AND NOT is_generated GROUP BY table_id ORDER BY table_id;
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET is_done = TRUE;

  SET problem = (
    SELECT CONCAT('only the ', IF(MAX(is_live), 'database', 'dump'), ' has the column ', table_id, '.', column_id)
    FROM mintonce_columns GROUP BY table_id, column_id HAVING COUNT(*) = 1 LIMIT 1);
  SET problem = COALESCE(problem, CONCAT('the dump omits rows of ', @omitted, '. Use a full dump, or empty that table'));
  SET problem = COALESCE(problem, (
    SELECT CONCAT('the table ', CONVERT(table_name USING utf8mb4), ' does not use InnoDB') FROM information_schema.tables
    WHERE table_schema = @target AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND engine <> 'InnoDB' LIMIT 1));

  -- Triggers cannot be turned off. One that writes to another table, as an audit trigger does, is undone by the next pass.
  START TRANSACTION;
  copying: WHILE problem IS NULL DO
    SET replaced = NULL, passes = passes + 1;
    OPEN each_table;
    one_pass: LOOP
      SET is_done = FALSE;
      FETCH each_table INTO name, column_list, digest;
      IF is_done THEN LEAVE one_pass; END IF;
      SET @live = CONCAT('`', CONVERT(@target USING utf8mb4), '`.', name),
        @checksum = CONCAT('SELECT CONCAT(COUNT(*), '' '', COALESCE(SUM(CAST(CONV(LEFT(SHA2(CONCAT(', digest,
          '), 256), 16), 16, 10) AS UNSIGNED)), 0)) FROM ');

      -- The lock keeps the rows as they are until the commit.
      SET @statement = CONCAT('SELECT (', @checksum, @live, ' FOR UPDATE) = (', @checksum, name, ') INTO @is_same');
      PREPARE step FROM @statement;
      EXECUTE step;
      IF @is_same THEN ITERATE one_pass; END IF;

      SET @statement = CONCAT('DELETE FROM ', @live);
      PREPARE step FROM @statement;
      EXECUTE step;
      SET @statement = CONCAT('INSERT INTO ', @live, ' (', column_list, ') SELECT ', column_list, ' FROM ', name);
      PREPARE step FROM @statement;
      EXECUTE step;
      SET replaced = name;
    END LOOP;
    CLOSE each_table;
    IF replaced IS NULL THEN LEAVE copying; END IF;
    IF passes = 5 THEN SET problem = CONCAT('a trigger or a column type alters the rows of ', replaced); END IF;
  END WHILE;

  IF problem IS NOT NULL THEN
    ROLLBACK;
    SET @message = LEFT(CONCAT('nothing was restored: ', problem), 128);
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = @message;
  END IF;
  COMMIT;
END;;
DELIMITER ;
/*!80000 CALL mintonce_restore() */;
